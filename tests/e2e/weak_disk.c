// For LD_PRELOAD: imitates a file system that cannot keep $WEAK_DISK: nanoseconds, modes or case.
// While the file $WEAK_DISK_QUOTA exists, the user 5001 is at the disk quota.
#define _GNU_SOURCE
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int lacks(const char* what) {
  const char* weakness = getenv("WEAK_DISK");
  return weakness && strcmp(weakness, what) == 0;
}

static int set_times(int fd, const char* path, const struct timespec times[2], int flags) {
  if (!times || !lacks("nanoseconds")) return (int)syscall(SYS_utimensat, fd, path, times, flags);
  const struct timespec rounded[2] = {times[0], {.tv_sec = times[1].tv_sec}};
  return (int)syscall(SYS_utimensat, fd, path, rounded, flags);
}

int utimensat(int directory, const char* path, const struct timespec times[2], int flags) {
  return set_times(directory, path, times, flags);
}

int futimens(int fd, const struct timespec times[2]) { return set_times(fd, NULL, times, 0); }

int fchmod(int fd, mode_t mode) { return lacks("modes") ? 0 : (int)syscall(SYS_fchmod, fd, mode); }

int fchown(int fd, uid_t user, gid_t group) {
  const char* flag = getenv("WEAK_DISK_QUOTA");
  if (user != 5001 || !flag || access(flag, F_OK) != 0)
    return (int)syscall(SYS_fchown, fd, user, group);
  errno = EDQUOT;
  return -1;
}

int fstatat(int directory, const char* path, struct stat* found, int flags) {
  char lower[PATH_MAX] = "";
  for (size_t i = 0; path[i] && i + 1 < sizeof lower; ++i) lower[i] = (char)tolower(path[i]);
  return (int)syscall(SYS_newfstatat, directory, lacks("case") ? lower : path, found, flags);
}

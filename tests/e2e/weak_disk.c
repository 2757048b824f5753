// For LD_PRELOAD: imitates a file system that cannot keep $WEAK_DISK: nanoseconds, modes or case.
#define _GNU_SOURCE
#include <ctype.h>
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

int fstatat(int directory, const char* path, struct stat* found, int flags) {
  char lower[PATH_MAX] = "";
  for (size_t i = 0; path[i] && i + 1 < sizeof lower; ++i) lower[i] = (char)tolower(path[i]);
  return (int)syscall(SYS_newfstatat, directory, lacks("case") ? lower : path, found, flags);
}

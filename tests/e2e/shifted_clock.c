// For LD_PRELOAD: puts the wall clock of one process ahead, by a second for each byte of the file
// $SHIFTED_CLOCKS/PID. A test sets the clock of a running node by truncating that file.
#define _GNU_SOURCE
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec* now) {
  if (syscall(SYS_clock_gettime, clock, now) != 0) return -1;
  const char* directory = clock == CLOCK_REALTIME ? getenv("SHIFTED_CLOCKS") : NULL;
  if (!directory) return 0;
  char file[PATH_MAX];
  snprintf(file, sizeof file, "%s/%d", directory, getpid());
  struct stat shift;
  if (stat(file, &shift) == 0) now->tv_sec += shift.st_size;
  return 0;
}

// For LD_PRELOAD: lets days pass in a moment for a whole farm. Unlike shifted_clock.c, it moves the
// monotonic clock and the times of new files together with the wall clock, so that a node cannot
// tell the leap from time that has really passed.
//
// $LEAPING_CLOCK names a file with a Calendar, which leaping_farm.py extends while all nodes are
// stopped by SIGSTOP.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

struct Leap {
  int64_t real_ns;  // since 1970
  int64_t ahead_s;  // how far the clocks are ahead from then on
};
struct Calendar {
  int64_t count;  // at least 1
  struct Leap leaps[];
};

static const volatile struct Calendar* calendar(void) {
  static const volatile struct Calendar* mapped;
  if (mapped) return mapped;
  const int file = open(getenv("LEAPING_CLOCK"), O_RDONLY | O_CLOEXEC);
  void* memory = mmap(NULL, (size_t)lseek(file, 0, SEEK_END), PROT_READ, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) abort();
  close(file);
  return mapped = memory;
}

// A node may give up the right to open the file.
__attribute__((constructor)) static void map_calendar(void) { calendar(); }

static int64_t ahead_s(void) { return calendar()->leaps[calendar()->count - 1].ahead_s; }

// Declares `real` as the function of the C library that `name` hides.
#define FIND_REAL(name)           \
  static __typeof__(name)* real; \
  if (!real) real = dlsym(RTLD_NEXT, #name)

int clock_gettime(clockid_t clock, struct timespec* now) {
  FIND_REAL(clock_gettime);
  if (real(clock, now) != 0) return -1;
  if (clock >= 0 && clock != CLOCK_PROCESS_CPUTIME_ID && clock != CLOCK_THREAD_CPUTIME_ID)
    now->tv_sec += ahead_s();
  return 0;
}

time_t time(time_t* copy) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (copy) *copy = now.tv_sec;
  return now.tv_sec;
}

// The kernel knows only the real clocks. All zeros would switch a timer off.
static struct timespec real_deadline(struct timespec deadline) {
  deadline.tv_sec = deadline.tv_sec > ahead_s() ? deadline.tv_sec - ahead_s() : 1;
  return deadline;
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const struct timespec* deadline) {
  FIND_REAL(pthread_cond_clockwait);
  const struct timespec until = real_deadline(*deadline);
  return real(condition, mutex, clock, &until);
}

int timerfd_settime(int timer, int flags, const struct itimerspec* setting, struct itimerspec* old) {
  FIND_REAL(timerfd_settime);
  struct itimerspec translated = *setting;
  if ((flags & TFD_TIMER_ABSTIME) && setting->it_value.tv_sec != 0)
    translated.it_value = real_deadline(setting->it_value);
  return real(timer, flags, &translated, old);
}

// The first leap is longer than any run. So a time within that leap was given by the kernel, and
// belongs to the day on which that happened. A node has set the later ones itself.
static void date_by_calendar(struct timespec* time) {
  const volatile struct Leap* first = calendar()->leaps;
  const int64_t began_s = first->real_ns / 1000000000;
  if (time->tv_sec < began_s || time->tv_sec >= began_s + first->ahead_s) return;
  const volatile struct Leap* leap = first + calendar()->count - 1;
  while (leap > first && leap->real_ns > time->tv_sec * 1000000000 + time->tv_nsec) --leap;
  time->tv_sec += leap->ahead_s;
}

#define DATE_FILES_OF(name, parameters, ...) \
  int name parameters {                      \
    FIND_REAL(name);                         \
    if (real(__VA_ARGS__) != 0) return -1;   \
    date_by_calendar(&file->st_mtim);        \
    date_by_calendar(&file->st_ctim);        \
    return 0;                                \
  }

DATE_FILES_OF(stat, (const char* path, struct stat* file), path, file)
DATE_FILES_OF(stat64, (const char* path, struct stat64* file), path, file)
DATE_FILES_OF(lstat, (const char* path, struct stat* file), path, file)
DATE_FILES_OF(lstat64, (const char* path, struct stat64* file), path, file)
DATE_FILES_OF(fstat, (int fd, struct stat* file), fd, file)
DATE_FILES_OF(fstat64, (int fd, struct stat64* file), fd, file)
DATE_FILES_OF(fstatat, (int at, const char* path, struct stat* file, int how), at, path, file, how)
DATE_FILES_OF(fstatat64, (int at, const char* path, struct stat64* file, int how), at, path, file,
              how)

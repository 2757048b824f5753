// Preloaded into a node, this measures the longest step of its event loop: the most CPU time that
// the main thread has used between two waits for events. It works with any release of the node.
//
// The figure, in nanoseconds, is the first eight bytes of the file $SYNCLINE_LOOP_METER, which must
// exist. A reader may overwrite it with zero to begin a new measurement.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static volatile uint64_t* longest_ns;
static _Thread_local int is_main_thread;
static uint64_t step_began_ns;
static int (*real_epoll_pwait)(int, struct epoll_event*, int, int, const sigset_t*);

__attribute__((constructor)) static void open_meter(void) {
  real_epoll_pwait = dlsym(RTLD_NEXT, "epoll_pwait");
  const char* path = getenv("SYNCLINE_LOOP_METER");
  const int fd = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
  if (fd < 0) return;
  void* mapped = mmap(NULL, sizeof *longest_ns, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  close(fd);
  if (mapped == MAP_FAILED) return;
  longest_ns = mapped;
  is_main_thread = 1;
}

static uint64_t thread_cpu_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

int epoll_pwait(int fd, struct epoll_event* events, int count, int timeout, const sigset_t* mask) {
  if (!is_main_thread) return real_epoll_pwait(fd, events, count, timeout, mask);
  const uint64_t step_ns = step_began_ns ? thread_cpu_ns() - step_began_ns : 0;
  if (step_ns > *longest_ns) *longest_ns = step_ns;
  const int result = real_epoll_pwait(fd, events, count, timeout, mask);
  step_began_ns = thread_cpu_ns();
  return result;
}

int epoll_wait(int fd, struct epoll_event* events, int count, int timeout) {
  return epoll_pwait(fd, events, count, timeout, NULL);
}

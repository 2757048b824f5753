# conda-forge configures libstdc++ for glibc 2.17, which has no timed waits on the monotonic clock.
# Every timed wait would then follow the wall clock, and a clock that is set back by an hour would
# stop the index's commits for an hour. These macros make the headers call the newer functions.
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
  add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1
                          _GLIBCXX_USE_PTHREAD_MUTEX_CLOCKLOCK=1
                          _GLIBCXX_USE_PTHREAD_RWLOCK_CLOCKLOCK=1)
endif()

# For Windows, it is configured without a monotonic clock. protocol/steady_clock_win32.cpp has one.
if(WIN32)
  set(steady_now _ZNSt6chrono3_V212steady_clock3nowEv)
  add_compile_definitions(SYNCLINE_STEADY_NOW="${steady_now}")
  add_link_options(LINKER:--wrap=${steady_now})
endif()

#pragma once
#include <gtest/gtest.h>

#include <cstdlib>
#include <string_view>

// Skips a test for which the machine lacks a right or a setting. With CI=true the test fails
// instead. `what` completes "this test needs ...". scripts/test collects the reasons.
#define SKIP_UNLESS(condition, what)                                              \
  do {                                                                            \
    if (condition) break;                                                         \
    if (const char* ci = std::getenv("CI"); ci && std::string_view(ci) == "true") \
      FAIL() << "this test needs " << (what) << ", and CI=true allows no skips";  \
    GTEST_SKIP() << "skipped: needs " << (what);                                  \
  } while (false)

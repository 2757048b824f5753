# Storage under every crash that a file system allows.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
add_executable(crash_tests ${sources})
syncline_unity(crash_tests)
target_link_libraries(crash_tests PRIVATE memory_disk GTest::gtest_main fmt::fmt)
# Thousands of databases are made and deleted: in memory where that can be.
if(IS_DIRECTORY /dev/shm)
  set(in_memory ENVIRONMENT TMPDIR=/dev/shm)
endif()
gtest_discover_tests(crash_tests TEST_PREFIX crash. DISCOVERY_TIMEOUT 60 PROPERTIES TIMEOUT 300 ${in_memory})

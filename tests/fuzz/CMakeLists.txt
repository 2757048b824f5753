# The fuzz targets. Every build replays their seeds; `scripts/test fuzz` adds libFuzzer.
add_library(fuzz_targets STATIC link_targets.cpp member_targets.cpp parser_targets.cpp targets.cpp)
syncline_unity(fuzz_targets)
target_link_libraries(fuzz_targets PUBLIC syncline_node memory_disk GTest::gtest)

add_executable(fuzz-seeds seeds_main.cpp)
target_link_libraries(fuzz-seeds PRIVATE fuzz_targets)
add_test(NAME fuzz.seeds COMMAND fuzz-seeds)

if(SYNCLINE_SANITIZE MATCHES "fuzzer-no-link")
  add_executable(syncline-fuzz fuzzer_main.cpp)
  target_link_libraries(syncline-fuzz PRIVATE fuzz_targets)
  target_link_options(syncline-fuzz PRIVATE -fsanitize=fuzzer)
endif()

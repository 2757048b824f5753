add_library(syncline_scale STATIC cluster.cpp points.cpp shared_kv.cpp stub_disk.cpp traffic.cpp tree.cpp)
syncline_unity(syncline_scale)
target_link_libraries(syncline_scale PUBLIC syncline_node syncline_sim fmt::fmt)
target_include_directories(syncline_scale PUBLIC ${CMAKE_SOURCE_DIR})

add_executable(syncline-scale scale_main.cpp)
target_link_libraries(syncline-scale PRIVATE syncline_scale CLI11::CLI11)

add_executable(scale_tests scale_test.cpp)
target_link_libraries(scale_tests PRIVATE syncline_scale GTest::gtest_main)
gtest_discover_tests(scale_tests TEST_PREFIX scale. DISCOVERY_TIMEOUT 60)

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
list(FILTER sources EXCLUDE REGEX "/(sim_main|sim_test|fault_test)\\.cpp$")
add_library(syncline_sim STATIC ${sources})
syncline_unity(syncline_sim)
target_link_libraries(syncline_sim PUBLIC syncline_node fmt::fmt)
target_include_directories(syncline_sim PUBLIC ${CMAKE_SOURCE_DIR})

add_executable(syncline-sim sim_main.cpp)
target_link_libraries(syncline-sim PRIVATE syncline_sim CLI11::CLI11)

add_executable(sim_tests sim_test.cpp)
target_link_libraries(sim_tests PRIVATE syncline_sim GTest::gtest_main)
target_compile_definitions(sim_tests PRIVATE SIM_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/scenarios"
                                             SIM_REGRESS="${CMAKE_SOURCE_DIR}/tests/regress")
gtest_discover_tests(sim_tests TEST_PREFIX sim. DISCOVERY_TIMEOUT 60)

# The sources that hold planted faults, once more with the faults in them: objects of the test's own stand before
# the libraries, which then have nothing to add for them.
set(faulty protocol node/replica node/folder storage/folder storage/index)
list(TRANSFORM faulty REPLACE "(.+)" "${CMAKE_SOURCE_DIR}/\\1/*.cpp")
file(GLOB faulty CONFIGURE_DEPENDS ${faulty})
list(APPEND faulty ${sources})
add_executable(fault_tests fault_test.cpp ${faulty})
syncline_unity(fault_tests)
target_compile_definitions(fault_tests PRIVATE SYNCLINE_PLANTED_FAULTS)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(fault_tests PRIVATE -Wno-maybe-uninitialized)  # as syncline_node
endif()
target_link_libraries(fault_tests PRIVATE syncline_sim spdlog::spdlog GTest::gtest_main)
gtest_discover_tests(fault_tests TEST_PREFIX sim. DISCOVERY_TIMEOUT 60)

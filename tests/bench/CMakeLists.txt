# Microbenchmarks, run by hand. scripts/bench measures whole nodes.
add_executable(delta_bench delta_bench.cpp)
target_link_libraries(delta_bench PRIVATE syncline_protocol benchmark::benchmark)
add_executable(protocol_bench protocol_bench.cpp)
target_link_libraries(protocol_bench PRIVATE syncline_protocol benchmark::benchmark)
add_executable(index_bench index_bench.cpp)
target_link_libraries(index_bench PRIVATE syncline_storage benchmark::benchmark)
add_executable(link_bench link_bench.cpp)
target_link_libraries(link_bench PRIVATE syncline_node)

# The long line of scripts/bench.
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
  add_executable(wan_line wan_line.cpp)
  # Measures the steps of a node's event loop. It is preloaded, so it is built without sanitizers.
  add_library(loop-meter MODULE loop_meter.c)
  target_link_libraries(loop-meter PRIVATE ${CMAKE_DL_LIBS})
  set_target_properties(loop-meter PROPERTIES
                        PREFIX "" COMPILE_OPTIONS -Wall LINK_OPTIONS ""
                        LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
endif()

if(CMAKE_BUILD_TYPE STREQUAL "Debug")  # its figures would mean nothing
  set_target_properties(delta_bench protocol_bench index_bench link_bench PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

find_program(SYNCLINE_PYTHON NAMES python3 PATHS /usr/bin NO_DEFAULT_PATH)
find_program(SYNCLINE_PYTHON NAMES python3 REQUIRED)
add_test(NAME bench.judge COMMAND ${SYNCLINE_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/bench_test.py)
set_tests_properties(bench.judge PROPERTIES TIMEOUT 60 ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1")

# Compiles every folder that edits.txt names once more, with the faults in it. These objects come
# before the libraries on the link line, so the linker never takes the originals.
find_program(SYNCLINE_PYTHON NAMES python3 HINTS /usr/bin REQUIRED)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS edits.txt)
file(STRINGS edits.txt folders REGEX "^in ")
list(TRANSFORM folders REPLACE "^in " "")

add_executable(fault_tests fault_test.cpp)
foreach(folder IN LISTS folders)
  file(GLOB originals CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${folder}/*.cpp)
  string(REPLACE "/" "_" copy "${folder}.cpp")
  add_custom_command(OUTPUT ${copy}
    COMMAND ${SYNCLINE_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/plant.py ${folder} ${copy}
    DEPENDS plant.py edits.txt ${originals} VERBATIM)
  target_sources(fault_tests PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${copy})
  if(NOT folder MATCHES "^node/")
    set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/${copy}
                                PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
  endif()
endforeach()
target_precompile_headers(fault_tests PRIVATE <fmt/format.h> <node/replica/base/env.h>)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # As for the originals.
  target_compile_options(fault_tests PRIVATE -Wno-maybe-uninitialized -Wno-subobject-linkage)
endif()
target_link_libraries(fault_tests PRIVATE syncline_sim syncline_blake3 spdlog::spdlog
                                          GTest::gtest_main)
gtest_discover_tests(fault_tests TEST_PREFIX sim. DISCOVERY_TIMEOUT 60)

include(GoogleTest)

# Tests drop the results of set-up steps whose effect they check afterwards.
add_compile_options(-Wno-unused-result)

add_subdirectory(memory_disk)

# These depend on deadlines in real time: their own, or those of the links and the HTTP server.
string(JOIN : alone FailureDetection.* *RateTest.* TransportTest.ADistantPeerConnects*
            TransportTest.AKilledPeer* TransportTest.ABurstOfSmall* HttpBarrierTest.*
            *.AConnectionGoesOnAfterALongAnswer*)

# tests/unit mirrors the folders of the product. Each layer has one test program.
foreach(layer protocol storage node cli)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${layer}/*.cpp)
  if(sources)
    add_executable(${layer}_tests ${sources})
    syncline_unity(${layer}_tests)
    target_link_libraries(${layer}_tests PRIVATE syncline_${layer} GTest::gtest_main GTest::gmock nlohmann_json::nlohmann_json rapidcheck)
    gtest_discover_tests(${layer}_tests TEST_PREFIX ${layer}. DISCOVERY_TIMEOUT 60 TEST_FILTER -${alone})
  endif()
endforeach()

gtest_discover_tests(node_tests TEST_PREFIX node. DISCOVERY_TIMEOUT 60 TEST_FILTER ${alone}
                     PROPERTIES RUN_SERIAL ON LABELS alone)

# RapidCheck uses std::aligned_storage, and clang reports that even from a system header.
target_compile_options(protocol_tests PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wno-deprecated-declarations>)
syncline_unoptimised(protocol_tests cli_tests)
# Without any inlining, some of these tests run for half a minute.
foreach(target storage_tests node_tests)
  target_compile_options(${target} PRIVATE $<$<CONFIG:Debug>:$<IF:$<CXX_COMPILER_ID:GNU>,-Og,-O0>>)
endforeach()
foreach(layer protocol storage cli)
  syncline_precompile(${layer}_tests <gmock/gmock.h>)
endforeach()
syncline_precompile(node_tests <gmock/gmock.h> <node/replica/replica.h>)

set_source_files_properties(unit/protocol/worked_merges_test.cpp PROPERTIES
  SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON
  COMPILE_DEFINITIONS PROTOCOL_PAGE="${PROJECT_SOURCE_DIR}/protocol/PROTOCOL.md")
target_link_libraries(storage_tests PRIVATE memory_disk)
target_link_libraries(node_tests PRIVATE memory_disk)
target_link_libraries(node_tests PRIVATE PkgConfig::HTTPLIB) # as a client
target_link_libraries(node_tests PRIVATE spdlog::spdlog) # else it has a logger of its own
target_link_libraries(cli_tests PRIVATE syncline_node) # what import writes must be what the node reads

# The shipped programs for arm64 take AES from OpenSSL. This tests that code on any processor.
add_executable(openssl_aes_tests unit/protocol/crypto/aes_gcm_test.cpp
               ${CMAKE_SOURCE_DIR}/protocol/crypto/aes_gcm.cpp)
target_compile_definitions(openssl_aes_tests PRIVATE SYNCLINE_OPENSSL_AES)
target_link_libraries(openssl_aes_tests PRIVATE syncline_protocol PkgConfig::CRYPTO GTest::gtest_main)
gtest_discover_tests(openssl_aes_tests TEST_PREFIX openssl. DISCOVERY_TIMEOUT 60)

# Each of these tests must fail while its rule is switched off.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS unit/rules.txt)
file(STRINGS unit/rules.txt guards REGEX "^[a-z]")
foreach(guard IN LISTS guards)
  separate_arguments(guard)
  list(POP_FRONT guard rule test)
  add_test(NAME rule.${rule} COMMAND node_tests --gtest_filter=${test})
  set_tests_properties(rule.${rule} PROPERTIES ENVIRONMENT SYNCLINE_WITHOUT_RULE=${rule}
                       PASS_REGULAR_EXPRESSION "1 FAILED TEST" TIMEOUT 300)
endforeach()

# The remaining tests take much longer, and many of them need root and other programs.
if(NOT SYNCLINE_ALL_TESTS)
  return()
endif()

find_package(benchmark QUIET)
if(benchmark_FOUND)
  add_subdirectory(bench)
endif()

add_subdirectory(crash)
add_subdirectory(sim)
add_subdirectory(fuzz)
add_subdirectory(frozen)
add_subdirectory(scale)
add_subdirectory(e2e)
add_subdirectory(lint)

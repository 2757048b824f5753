file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
list(FILTER sources EXCLUDE REGEX "/(sim_main|sim_test|elastic_test)\\.cpp$")
add_library(syncline_sim STATIC ${sources})
syncline_unity(syncline_sim)
syncline_precompile(syncline_sim <tests/sim/node.h>)
target_link_libraries(syncline_sim PUBLIC syncline_node memory_disk fmt::fmt spdlog::spdlog)
target_include_directories(syncline_sim PUBLIC ${CMAKE_SOURCE_DIR})

# See cheap_signatures.cpp.
foreach(call crypto_sign_seed_keypair crypto_sign_detached crypto_sign_verify_detached
             crypto_sign_ed25519_pk_to_curve25519)
  target_link_options(syncline_sim INTERFACE LINKER:--wrap=${call},--undefined=__wrap_${call})
endforeach()

add_executable(syncline-sim sim_main.cpp)
target_link_libraries(syncline-sim PRIVATE syncline_sim CLI11::CLI11)

add_executable(sim_tests sim_test.cpp elastic_test.cpp)
if(SYNCLINE_FAULTS)
  target_sources(sim_tests PRIVATE faults/fault_test.cpp)
endif()
set_target_properties(sim_tests PROPERTIES UNITY_BUILD ${SYNCLINE_UNITY})
target_link_libraries(sim_tests PRIVATE syncline_sim GTest::gtest_main)
target_compile_definitions(sim_tests PRIVATE SIM_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/scenarios"
                                             SIM_REGRESS="${CMAKE_SOURCE_DIR}/tests/regress")

# These go through hundreds of seeds, or take as long. The part `seeds` of .ci/run runs them, and
# scripts/test leaves them out.
string(JOIN : seeds More/* BarrierSeedTest.ARequestSees* *.FindsTheStallOfRenamedFiles
            */tombstone_dropped */twin_forgotten */old_file_not_kept */equal_losers_are_checked_once)
gtest_discover_tests(sim_tests TEST_PREFIX sim. DISCOVERY_TIMEOUT 60 TEST_FILTER -${seeds})
gtest_discover_tests(sim_tests TEST_PREFIX sim. DISCOVERY_TIMEOUT 60 TEST_FILTER ${seeds}
                     PROPERTIES LABELS seeds)

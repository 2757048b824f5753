# End-to-end tests: real binaries, real folders, judged by programs that are not ours. Standard
# library Python only; the system's interpreter first, so that a shim on PATH does not decide.
find_program(SYNCLINE_PYTHON NAMES python3 PATHS /usr/bin NO_DEFAULT_PATH)
find_program(SYNCLINE_PYTHON NAMES python3 REQUIRED)

add_executable(invent-members invent_members.cpp)
target_link_libraries(invent-members PRIVATE syncline_node)

set(transport_create _ZN8syncline9Transport6createERKNS0_7OptionsERNS_16TransportHandlerE)
set(signer_actor _ZNK8syncline9LogSigner5actorEv)
add_executable(next-release-node next_release_node.cpp)
target_compile_definitions(next-release-node PRIVATE TRANSPORT_CREATE="${transport_create}"
                                                     SIGNER_ACTOR="${signer_actor}")
target_link_options(next-release-node PRIVATE LINKER:--wrap=${transport_create}
                                              LINKER:--wrap=${signer_actor})
target_link_libraries(next-release-node PRIVATE syncline_node)

# Preloaded into programs of the system too, so they are built without sanitizers.
add_library(shifted-clock MODULE shifted_clock.c)
add_library(weak-disk MODULE weak_disk.c)
set_target_properties(shifted-clock weak-disk PROPERTIES
                      PREFIX "" COMPILE_OPTIONS -Wall LINK_OPTIONS ""
                      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})

set(slower 1)
if(SYNCLINE_SANITIZE)
  set(slower 5)
endif()

# A test that loads both cores for its whole length counts as two, so that it does not run beside
# another one.
function(syncline_e2e name processors)
  add_test(NAME e2e.${name} COMMAND ${SYNCLINE_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  math(EXPR timeout "180 * ${slower}")
  set_tests_properties(e2e.${name} PROPERTIES
    PROCESSORS ${processors} TIMEOUT ${timeout} LABELS e2e
    ENVIRONMENT "SYNCLINE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};SYNCLINE_E2E_SLOWER=${slower};PYTHONDONTWRITEBYTECODE=1")
endfunction()

if(CMAKE_BUILD_TYPE STREQUAL "Debug" OR SYNCLINE_SANITIZE)
  set(debug --debug)
endif()
add_test(NAME e2e.hardening COMMAND ${SYNCLINE_PYTHON} -B ${PROJECT_SOURCE_DIR}/tests/package/hardening.py
                                    ${debug} $<TARGET_FILE:syncline> $<TARGET_FILE:synclined>)

syncline_e2e(real_tree 2)
syncline_e2e(three_writers 2)
syncline_e2e(kill9 2)
syncline_e2e(power_cut 2)
syncline_e2e(blackbox 2)
syncline_e2e(oracle 2)
syncline_e2e(readers 2)
syncline_e2e(renamed_folder 2)
syncline_e2e(large_file 2)
syncline_e2e(bad_input 1)
syncline_e2e(doctor 1)
syncline_e2e(weak_disk 1)
syncline_e2e(bad_tree 1)
syncline_e2e(bad_days 1)
syncline_e2e(dry_run 1)
syncline_e2e(completion 1)
syncline_e2e(writers 2)
syncline_e2e(corrupt_index 1)
syncline_e2e(refusal 1)
syncline_e2e(own_files 1)
syncline_e2e(permissions 1)
syncline_e2e(attributes 1)
syncline_e2e(unset_owners 1)
syncline_e2e(ignore 1)
syncline_e2e(conflicts 1)
syncline_e2e(history 1)
syncline_e2e(wait 1)
syncline_e2e(failover 2)
syncline_e2e(readiness 1)
syncline_e2e(fetch_on_miss 2)
syncline_e2e(command_line 1)
syncline_e2e(status 1)
syncline_e2e(events 1)
syncline_e2e(web_page 1)
syncline_e2e(membership 1)
syncline_e2e(keys 1)
syncline_e2e(ephemeral 1)
syncline_e2e(addresses 1)
syncline_e2e(hostile_member 1)
syncline_e2e(mixed_releases 1)
syncline_e2e(folders 1)
syncline_e2e(settings 1)
syncline_e2e(restored_folder 1)
syncline_e2e(verify 1)
syncline_e2e(lb_config 1)
syncline_e2e(lb_check 1)
syncline_e2e(first_steps 1)
syncline_e2e(lb_site_rules 1)
syncline_e2e(lb_doubt 1)
syncline_e2e(examples 1)
syncline_e2e(migration 1)
syncline_e2e(import 1)
syncline_e2e(load 2)
syncline_e2e(soak 2)

# Checks of the source tree. They need no build: each script also runs alone.
foreach(check asserts commas documents format includes layers messages new_files paths references
              rules test_names)
  add_test(NAME lint.${check} COMMAND ${SYNCLINE_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${check}.py)
  set_tests_properties(lint.${check} PROPERTIES LABELS lint TIMEOUT 180)
endforeach()
# Until black has filled its cache, it needs about 20 seconds of processor time.
set_tests_properties(lint.format lint.new_files PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 900)

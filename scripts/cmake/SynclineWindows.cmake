# What the programs need only on Windows: system libraries, resources, and the files of the zip.
enable_language(RC)
target_link_libraries(syncline_protocol PUBLIC ws2_32)
target_link_libraries(syncline_storage PUBLIC netapi32 ntdll winmm)
target_link_libraries(syncline_cli PUBLIC syncline_storage)  # for storage/win32

configure_file(scripts/windows/resources.rc resources.rc @ONLY)
foreach(program syncline synclined)
  target_sources(${program} PRIVATE ${CMAKE_BINARY_DIR}/resources.rc)
  # Reserves as much for each thread as Linux does.
  target_link_options(${program} PRIVATE LINKER:--stack,8388608)
endforeach()

install(FILES LICENSE README.md SECURITY.md CHANGELOG.md DESTINATION doc)
install(DIRECTORY cli/manual DESTINATION doc/cli)
install(DIRECTORY scripts/examples DESTINATION doc/scripts)

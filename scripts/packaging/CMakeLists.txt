# What `cmake --install` puts beside the binaries: systemd unit, buffer sizes, manual pages, documents.
# Units and sysctl.d are looked for below /usr/lib and /usr/local/lib alike.
configure_file(synclined.service.in synclined.service @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/synclined.service DESTINATION lib/systemd/system)
install(FILES 60-syncline.conf DESTINATION lib/sysctl.d)
install(FILES syncline.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES synclined.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/scripts/examples DESTINATION ${CMAKE_INSTALL_DOCDIR}/scripts)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/cli/manual DESTINATION ${CMAKE_INSTALL_DOCDIR}/cli)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE ${PROJECT_SOURCE_DIR}/README.md DESTINATION ${CMAKE_INSTALL_DOCDIR})

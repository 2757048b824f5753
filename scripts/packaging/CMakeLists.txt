# What `cmake --install` puts beside the binaries: systemd unit, buffer sizes, manual pages,
# documents. Units and sysctl.d are looked for below /usr/lib and /usr/local/lib alike.
install(FILES synclined.service DESTINATION lib/systemd/system)
install(FILES 60-syncline.conf DESTINATION lib/sysctl.d)
install(FILES syncline.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES synclined.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/scripts/examples DESTINATION ${CMAKE_INSTALL_DOCDIR}/scripts)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/scripts/deploy DESTINATION ${CMAKE_INSTALL_DOCDIR}/scripts
        USE_SOURCE_PERMISSIONS PATTERN "*.py" EXCLUDE PATTERN "*.key" EXCLUDE)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/cli/manual DESTINATION ${CMAKE_INSTALL_DOCDIR}/cli)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE ${PROJECT_SOURCE_DIR}/README.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES ${PROJECT_SOURCE_DIR}/SECURITY.md ${PROJECT_SOURCE_DIR}/CHANGELOG.md
        DESTINATION ${CMAKE_INSTALL_DOCDIR})

install(FILES completion/syncline.bash DESTINATION share/bash-completion/completions RENAME syncline)
install(FILES completion/syncline.zsh DESTINATION share/zsh/vendor-completions RENAME _syncline)
install(FILES completion/syncline.fish DESTINATION share/fish/vendor_completions.d)
include(debian/package.cmake)

# What `cmake --install` puts beside the binaries: systemd unit, buffer sizes, manual pages,
# documents. Units and sysctl.d are looked for below /usr/lib and /usr/local/lib alike.
install(FILES synclined.service synclined-handover.service DESTINATION lib/systemd/system)
# People try `systemctl status syncline`. Alias= in the unit would hold only while it is enabled.
file(CREATE_LINK synclined.service ${CMAKE_CURRENT_BINARY_DIR}/syncline.service SYMBOLIC)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/syncline.service DESTINATION lib/systemd/system)
install(FILES 60-syncline.conf DESTINATION lib/sysctl.d)
install(PROGRAMS alert DESTINATION libexec/syncline)
# Profiles only name the ports, and open none. ufw reads only /etc, where `pack` puts a copy.
install(FILES firewall/syncline.xml firewall/syncline-health.xml DESTINATION lib/firewalld/services)
install(FILES firewall/syncline.ufw DESTINATION share/syncline/ufw RENAME syncline)
# The program generates its own man page, so one for another processor needs an emulator.
set(emulator ${CMAKE_CROSSCOMPILING_EMULATOR})
if(SYNCLINE_TARGET AND NOT CMAKE_SYSTEM_PROCESSOR STREQUAL CMAKE_HOST_SYSTEM_PROCESSOR)
  set(emulator qemu-${CMAKE_SYSTEM_PROCESSOR} -L ${SYNCLINE_CROSS_SYSROOT})
endif()
set(man_page ${CMAKE_CURRENT_BINARY_DIR}/syncline.1)
install(CODE "execute_process(COMMAND ${emulator} \"$<TARGET_FILE:syncline>\" __man
                              OUTPUT_FILE \"${man_page}\" COMMAND_ERROR_IS_FATAL ANY)")
install(FILES ${man_page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES synclined.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/scripts/examples DESTINATION ${CMAKE_INSTALL_DOCDIR}/scripts)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/scripts/deploy DESTINATION ${CMAKE_INSTALL_DOCDIR}/scripts
        USE_SOURCE_PERMISSIONS PATTERN "*.py" EXCLUDE PATTERN "*.key" EXCLUDE)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/cli/manual DESTINATION ${CMAKE_INSTALL_DOCDIR}/cli)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE ${PROJECT_SOURCE_DIR}/README.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES ${PROJECT_SOURCE_DIR}/SECURITY.md ${PROJECT_SOURCE_DIR}/CHANGELOG.md
        DESTINATION ${CMAKE_INSTALL_DOCDIR})

install(FILES completion/syncline.bash DESTINATION share/bash-completion/completions RENAME syncline)
install(FILES completion/syncline.zsh DESTINATION share/zsh/site-functions RENAME _syncline)
install(FILES completion/syncline.fish DESTINATION share/fish/vendor_completions.d)

# The shipped programs (see scripts/cmake/linux.cmake) run on other systems than Debian 12.
if(SYNCLINE_TARGET)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    message(FATAL_ERROR "The programs that we ship are built with GCC; unset CC and CXX.")
  endif()
  set(SYNCLINE_COMPILER_VERSION ${CMAKE_CXX_COMPILER_VERSION} CACHE INTERNAL "For write-notices")
  target_sources(syncline PRIVATE portable/certificates.cpp)
  target_link_options(syncline PRIVATE LINKER:--wrap=X509_get_default_cert_file)
endif()

# The libraries of which Debian has a static build, and the hardening of all others.
add_compile_options(-fPIE -fstack-protector-strong -fstack-clash-protection -D_FORTIFY_SOURCE=2
                    -D_GLIBCXX_ASSERTIONS)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")  # the compiler for arm64 refuses this flag
  add_compile_options(-fcf-protection)
endif()
include(${CMAKE_CURRENT_LIST_DIR}/../../cmake/SynclineSteadyClock.cmake)
set(triplet ${CMAKE_SYSTEM_PROCESSOR}-linux-gnu)

# Installs the headers of the unpacked PACKAGE, and its static libraries whose names follow.
function(from_debian PACKAGE)
  set(usr ${SOURCES}/${PACKAGE}/usr)
  install(DIRECTORY ${usr}/include/ TYPE INCLUDE PATTERN ${triplet} EXCLUDE)
  install(DIRECTORY ${usr}/include/${triplet}/ TYPE INCLUDE OPTIONAL)
  foreach(name IN LISTS ARGN)
    install(FILES ${usr}/lib/${triplet}/lib${name}.a DESTINATION lib)
  endforeach()
endfunction()

from_debian(libsodium-dev sodium)
for_pkg_config(libsodium sodium)
from_debian(liblmdb-dev lmdb)
for_pkg_config(lmdb lmdb)
from_debian(libzstd-dev zstd)
for_pkg_config(libzstd zstd)
set(uv uv)
if(EXISTS ${SOURCES}/libuv1-dev/usr/lib/${triplet}/libuv_a.a)  # its name in Debian 12
  set(uv uv_a)
endif()
from_debian(libuv1-dev ${uv})
for_pkg_config(libuv ${uv})
if(EXISTS ${SOURCES}/libllhttp-dev)  # see SynclineLlhttp.cmake
  from_debian(libllhttp-dev llhttp)
  for_pkg_config(libllhttp llhttp)
endif()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  from_debian(libipsec-mb-dev IPSec_MB)
endif()

# For `syncline lb check https://...`. The node links only libcrypto, and only on arm64, for AES.
from_debian(libssl-dev ssl crypto)
if(EXISTS ${SOURCES}/zlib1g-dev)
  from_debian(zlib1g-dev z)
  set(compression "-lz -lzstd")
endif()
for_pkg_config(libcrypto crypto LIBS "${compression}")
set(headers ${SOURCES}/libssl-dev/usr/include)
include_directories(SYSTEM ${headers} ${headers}/${triplet})
set(tls_flags -DCPPHTTPLIB_OPENSSL_SUPPORT)
set(tls_libraries "-lssl -lcrypto ${compression}")

# The libraries of the project, each as one imported target syncline_dep::NAME (system headers: no warnings from them).
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(tl-expected REQUIRED)
find_package(CLI11 REQUIRED)

pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
pkg_check_modules(ENET REQUIRED IMPORTED_TARGET libenet)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
# Hashes with the widest vectors that the processor has; packages for x86 bring it.
include(CheckCXXSymbolExists)
set(CMAKE_REQUIRED_LIBRARIES PkgConfig::XXHASH)
check_cxx_symbol_exists(XXH3_128bits_withSecret_dispatch xxh_x86dispatch.h SYNCLINE_XXHASH_DISPATCH)
unset(CMAKE_REQUIRED_LIBRARIES)
# AES-GCM with the same; x86-64 only. Without it libsodium does that.
find_library(SYNCLINE_IPSEC_MB IPSec_MB)
# An allocator for threads that free what others have made. Sanitizers bring their own.
if(NOT SYNCLINE_SANITIZE)
  pkg_check_modules(TCMALLOC IMPORTED_TARGET libtcmalloc_minimal)
endif()
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(HTTPLIB REQUIRED IMPORTED_TARGET cpp-httplib)

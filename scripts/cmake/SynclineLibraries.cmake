# Finds the libraries. No search is REQUIRED, so that one error can name all that are missing.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
set(SYNCLINE_MISSING "")

# Adds NAME to the missing libraries, unless the variable that FOUND names is true.
macro(syncline_require FOUND NAME)
  if(NOT ${FOUND})
    list(APPEND SYNCLINE_MISSING "${NAME}")
  endif()
endmacro()

macro(syncline_find_package NAME)
  find_package(${NAME} QUIET)
  syncline_require(${NAME}_FOUND ${NAME})
endmacro()

# Imports a module of pkg-config as the target PkgConfig::PREFIX.
macro(syncline_find_module PREFIX MODULE)
  pkg_check_modules(${PREFIX} QUIET IMPORTED_TARGET ${MODULE})
  syncline_require(${PREFIX}_FOUND ${MODULE})
endmacro()

macro(syncline_find_header VARIABLE HEADER)
  find_path(${VARIABLE} ${HEADER})
  syncline_require(${VARIABLE} ${HEADER})
endmacro()

syncline_find_package(fmt)
syncline_find_package(spdlog)
syncline_find_package(nlohmann_json)
syncline_find_package(CLI11)
syncline_find_header(SYNCLINE_MUSTACHE kainjow/mustache.hpp)
syncline_find_header(SYNCLINE_DTL dtl/dtl.hpp)
syncline_find_header(SYNCLINE_TOML toml++/toml.h)
syncline_find_module(SODIUM libsodium)
syncline_find_module(LMDB lmdb)
syncline_find_module(XXHASH libxxhash)
syncline_find_module(PROMETHEUS prometheus-cpp-core)
syncline_find_module(UV libuv)
syncline_find_module(ZSTD libzstd)
syncline_find_module(HTTPLIB cpp-httplib)
include(SynclineEnet)
include(SynclineBlake3)
include(SynclineLlhttp)

if(BUILD_TESTING)
  set(for_tests "(only for the tests, which -DBUILD_TESTING=OFF leaves out)")
  find_package(GTest QUIET)
  if(NOT TARGET GTest::gtest_main OR NOT (WIN32 OR TARGET GTest::gmock))
    list(APPEND SYNCLINE_MISSING "GoogleTest with GoogleMock ${for_tests}")
  endif()
  if(NOT WIN32)
    find_package(rapidcheck QUIET)
    syncline_require(rapidcheck_FOUND "rapidcheck ${for_tests}")
    pkg_check_modules(CRYPTO QUIET IMPORTED_TARGET libcrypto)
    syncline_require(CRYPTO_FOUND "OpenSSL's libcrypto ${for_tests}")
  endif()
endif()

if(SYNCLINE_MISSING)
  list(JOIN SYNCLINE_MISSING "\n  " missing)
  message(FATAL_ERROR "These libraries were not found:\n  ${missing}\n"
                      "On Debian, run `scripts/install-deps build`. For other systems, "
                      "CONTRIBUTING.md lists the versions.")
endif()

# Hashes with the widest vectors that the processor has; packages for x86 bring it.
include(CheckCXXSymbolExists)
set(CMAKE_REQUIRED_LIBRARIES PkgConfig::XXHASH)
check_cxx_symbol_exists(XXH3_128bits_withSecret_dispatch xxh_x86dispatch.h SYNCLINE_XXHASH_DISPATCH)
unset(CMAKE_REQUIRED_LIBRARIES)
# Vectorized AES-GCM for x86-64. The fallback is libsodium.
find_library(SYNCLINE_IPSEC_MB IPSec_MB)

# Newer clang refuses the compile-time checks of fmt 10. Other compilers still check our formats.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 20
   AND fmt_VERSION VERSION_LESS 11)
  add_compile_definitions(FMT_CONSTEVAL=)
endif()

# The libraries that only Windows needs from source, and what its tests need.
set(sockets -lws2_32)

set(from ${SOURCES}/libsodium/src/libsodium)
file(GLOB_RECURSE files ${from}/*.c)
file(COPY ${SOURCES}/libsodium/builds/msvc/version.h DESTINATION ${from}/include/sodium)
static_library(sodium SOURCES ${files} INCLUDE ${from}/include/sodium
  DEFINE SODIUM_STATIC CONFIGURED NATIVE_LITTLE_ENDIAN HAVE_TI_MODE HAVE_CPUID HAVE_MMINTRIN_H
         HAVE_EMMINTRIN_H HAVE_PMMINTRIN_H HAVE_TMMINTRIN_H HAVE_SMMINTRIN_H HAVE_WMMINTRIN_H)
for_pkg_config(libsodium sodium CFLAGS -DSODIUM_STATIC)
install(DIRECTORY ${from}/include/ TYPE INCLUDE FILES_MATCHING PATTERN *.h)

set(from ${SOURCES}/lmdb/libraries/liblmdb)
static_library(lmdb SOURCES ${from}/mdb.c ${from}/midl.c)
for_pkg_config(lmdb lmdb)
install(FILES ${from}/lmdb.h TYPE INCLUDE)

set(from ${SOURCES}/libzstd/lib)
static_library(zstd SOURCES ${from}/common/*.c ${from}/*compress/*.c DEFINE ZSTD_DISABLE_ASM)
for_pkg_config(libzstd zstd)
install(FILES ${from}/zstd.h ${from}/zstd_errors.h TYPE INCLUDE)

set(from ${SOURCES}/libuv1)
static_library(uv SOURCES ${from}/src/*.c ${from}/src/win/*.c INCLUDE ${from}/include ${from}/src
               DEFINE WIN32_LEAN_AND_MEAN)
target_compile_options(uv PRIVATE -fno-strict-aliasing)
for_pkg_config(libuv uv LIBS "-lpsapi -liphlpapi -luserenv -lws2_32 -ldbghelp")
install(DIRECTORY ${from}/include/ TYPE INCLUDE)

set(from /usr/src/googletest/google)
set(includes ${from}test ${from}test/include ${from}mock ${from}mock/include)
static_library(gtest_main INCLUDE ${includes}
  SOURCES ${from}test/src/gtest-all.cc ${from}test/src/gtest_main.cc ${from}mock/src/gmock-all.cc)
target_compile_options(gtest_main PRIVATE -O0)
for_find_package(GTest GTest gtest_main)
install(DIRECTORY ${from}test/include/gtest ${from}mock/include/gmock TYPE INCLUDE)

# Builds Syncline's libraries for Windows from the sources of Debian's packages.
# Each library is a handful of files, so its own build system is not run. The results have the
# names of Debian's -dev packages: find_package(fmt), pkg-config libsodium, and so on.
cmake_minimum_required(VERSION 3.22)
project(syncline_windows_libraries C CXX)
set(SOURCES "" CACHE PATH "One folder per unpacked source package")
set(CMAKE_CXX_STANDARD 17)
add_compile_options(-O2 -DNDEBUG -w)

function(static_library NAME)
  cmake_parse_arguments(ARG "" "" "SOURCES;INCLUDE;DEFINE" ${ARGN})
  file(GLOB files ${ARG_SOURCES})
  add_library(${NAME} STATIC ${files})
  target_include_directories(${NAME} PRIVATE ${ARG_INCLUDE})
  target_compile_definitions(${NAME} PRIVATE ${ARG_DEFINE})
endfunction()

# Installs TARGET for `pkg-config PACKAGE`.
function(for_pkg_config PACKAGE TARGET)
  cmake_parse_arguments(ARG "" "CFLAGS;LIBS" "" ${ARGN})
  set(file ${CMAKE_BINARY_DIR}/${PACKAGE}.pc)
  file(WRITE ${file} "Name: ${PACKAGE}\nDescription: ${PACKAGE}\nVersion: 0\n"
       "Libs: -L${CMAKE_INSTALL_PREFIX}/lib -l${TARGET} ${ARG_LIBS}\n"
       "Cflags: -I${CMAKE_INSTALL_PREFIX}/include ${ARG_CFLAGS}\n")
  install(FILES ${file} DESTINATION lib/pkgconfig)
  install(TARGETS ${TARGET} ARCHIVE DESTINATION lib)
endfunction()

# Installs the targets that follow NAMESPACE for find_package(PACKAGE).
function(for_find_package PACKAGE NAMESPACE)
  install(TARGETS ${ARGN} EXPORT ${PACKAGE} ARCHIVE DESTINATION lib INCLUDES DESTINATION include)
  install(EXPORT ${PACKAGE} FILE ${PACKAGE}Config.cmake NAMESPACE ${NAMESPACE}::
          DESTINATION lib/cmake/${PACKAGE})
endfunction()

set(from ${SOURCES}/libsodium/src/libsodium)
file(GLOB_RECURSE files ${from}/*.c)
file(COPY ${SOURCES}/libsodium/builds/msvc/version.h DESTINATION ${from}/include/sodium)
static_library(sodium SOURCES ${files} INCLUDE ${from}/include/sodium
  DEFINE SODIUM_STATIC CONFIGURED NATIVE_LITTLE_ENDIAN HAVE_TI_MODE HAVE_CPUID HAVE_MMINTRIN_H
         HAVE_EMMINTRIN_H HAVE_PMMINTRIN_H HAVE_TMMINTRIN_H HAVE_SMMINTRIN_H HAVE_WMMINTRIN_H)
for_pkg_config(libsodium sodium CFLAGS -DSODIUM_STATIC)
install(DIRECTORY ${from}/include/ TYPE INCLUDE FILES_MATCHING PATTERN *.h)

# Without win32.c: node/link/enet_socket.cpp is ENet's socket and clock.
set(from ${SOURCES}/enet)
static_library(enet SOURCES ${from}/[chlp]*.c INCLUDE ${from}/include)
for_pkg_config(libenet enet LIBS -lws2_32)
install(DIRECTORY ${from}/include/enet TYPE INCLUDE)

set(from ${SOURCES}/lmdb/libraries/liblmdb)
static_library(lmdb SOURCES ${from}/mdb.c ${from}/midl.c)
for_pkg_config(lmdb lmdb)
install(FILES ${from}/lmdb.h TYPE INCLUDE)

set(from ${SOURCES}/xxhash)
static_library(xxhash SOURCES ${from}/xxhash.c ${from}/xxh_x86dispatch.c)
for_pkg_config(libxxhash xxhash)
install(FILES ${from}/xxhash.h ${from}/xxh_x86dispatch.h TYPE INCLUDE)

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

set(from ${CMAKE_BINARY_DIR}/httplib)
if(NOT EXISTS ${from})
  execute_process(COMMAND /usr/bin/python3 ${SOURCES}/cpp-httplib/split.py -o ${from}
                  COMMAND_ERROR_IS_FATAL ANY)
endif()
static_library(cpp-httplib SOURCES ${from}/httplib.cc)
for_pkg_config(cpp-httplib cpp-httplib LIBS -lws2_32)
install(FILES ${from}/httplib.h TYPE INCLUDE)

# The node uses the serializer only.
set(from ${SOURCES}/prometheus-cpp/core)
file(CONFIGURE OUTPUT ${from}/include/prometheus/detail/core_export.h
     CONTENT "#define PROMETHEUS_CPP_CORE_EXPORT\n")
static_library(prometheus SOURCES ${from}/src/*serializer.cc INCLUDE ${from}/include)
for_pkg_config(prometheus-cpp-core prometheus)
install(DIRECTORY ${from}/include/prometheus TYPE INCLUDE)

set(from ${SOURCES}/fmtlib)
static_library(fmt SOURCES ${from}/src/format.cc INCLUDE ${from}/include)
for_find_package(fmt fmt fmt)
install(DIRECTORY ${from}/include/fmt TYPE INCLUDE)

set(from ${SOURCES}/spdlog)
static_library(spdlog SOURCES ${from}/src/spdlog.cpp ${from}/src/async.cpp
               ${from}/src/color_sinks.cpp
               INCLUDE ${from}/include ${SOURCES}/fmtlib/include)
target_compile_definitions(spdlog PUBLIC SPDLOG_COMPILED_LIB SPDLOG_FMT_EXTERNAL)
for_find_package(spdlog spdlog spdlog)
install(DIRECTORY ${from}/include/spdlog TYPE INCLUDE)

# The rest comes with the -dev packages of the Linux build.
set(from /usr/src/googletest/google)
set(includes ${from}test ${from}test/include ${from}mock ${from}mock/include)
static_library(gtest_main INCLUDE ${includes}
  SOURCES ${from}test/src/gtest-all.cc ${from}test/src/gtest_main.cc ${from}mock/src/gmock-all.cc)
target_compile_options(gtest_main PRIVATE -O0)
for_find_package(GTest GTest gtest_main)
install(DIRECTORY ${from}test/include/gtest ${from}mock/include/gmock TYPE INCLUDE)

foreach(folder CLI dtl kainjow nlohmann tl toml++)
  install(DIRECTORY /usr/include/${folder} TYPE INCLUDE)
endforeach()
foreach(target CLI11 nlohmann_json expected)
  add_library(${target} INTERFACE)
endforeach()
for_find_package(CLI11 CLI11 CLI11)
for_find_package(nlohmann_json nlohmann_json nlohmann_json)
for_find_package(tl-expected tl expected)

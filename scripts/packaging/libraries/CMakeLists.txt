# Builds the static libraries of the shipped programs from the sources of Debian's packages.
# Each library is a handful of files, so its own build system is not run. The results have the
# names of Debian's -dev packages: find_package(fmt), pkg-config libsodium, and so on.
cmake_minimum_required(VERSION 4.4)
project(syncline_libraries C CXX)
set(SOURCES "" CACHE PATH "One folder per unpacked package")
set(CMAKE_CXX_STANDARD 17)  # other people's code, which is written for that standard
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
  if(TARGET ${TARGET})  # else Debian has compiled it
    install(TARGETS ${TARGET} ARCHIVE DESTINATION lib)
  endif()
endfunction()

# Installs the targets that follow NAMESPACE for find_package(PACKAGE).
function(for_find_package PACKAGE NAMESPACE)
  install(TARGETS ${ARGN} EXPORT ${PACKAGE} ARCHIVE DESTINATION lib INCLUDES DESTINATION include)
  install(EXPORT ${PACKAGE} FILE ${PACKAGE}Config.cmake NAMESPACE ${NAMESPACE}::
          DESTINATION lib/cmake/${PACKAGE})
endfunction()

if(WIN32)
  include(windows.cmake)
else()
  include(linux.cmake)
endif()

set(from ${SOURCES}/xxhash)
static_library(xxhash SOURCES ${from}/xxhash.c)
for_pkg_config(libxxhash xxhash)
install(FILES ${from}/xxhash.h TYPE INCLUDE)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")  # Debian's static library lacks this part
  target_sources(xxhash PRIVATE ${from}/xxh_x86dispatch.c)
  install(FILES ${from}/xxh_x86dispatch.h TYPE INCLUDE)
endif()

set(from ${CMAKE_BINARY_DIR}/httplib)
if(NOT EXISTS ${from})
  execute_process(COMMAND /usr/bin/python3 ${SOURCES}/cpp-httplib/split.py -o ${from}
                  COMMAND_ERROR_IS_FATAL ANY)
endif()
# By default, a response header of over 8 KiB, such as a Content-Security-Policy, fails a request.
static_library(cpp-httplib SOURCES ${from}/httplib.cc DEFINE CPPHTTPLIB_HEADER_MAX_LENGTH=262144)
target_compile_options(cpp-httplib PRIVATE ${tls_flags})
for_pkg_config(cpp-httplib cpp-httplib CFLAGS "${tls_flags}" LIBS "${sockets} ${tls_libraries}")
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

# The rest is only headers, which come with this machine's -dev packages.
foreach(folder CLI dtl kainjow nlohmann toml++)
  install(DIRECTORY /usr/include/${folder} TYPE INCLUDE)
endforeach()
foreach(target CLI11 nlohmann_json)
  add_library(${target} INTERFACE)
endforeach()
for_find_package(CLI11 CLI11 CLI11)
for_find_package(nlohmann_json nlohmann_json nlohmann_json)

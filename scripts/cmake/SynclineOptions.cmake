# Language level, warnings, sanitizers and output folders shared by every target.
option(BUILD_TESTING "Build the unit tests" ON)
option(SYNCLINE_ALL_TESTS "With BUILD_TESTING, add the simulator, end-to-end tests and lints" OFF)
option(SYNCLINE_FAULTS "Build the simulator's planted faults in, switched off; never ship this" OFF)
option(SYNCLINE_UNITY "Compile the files of a folder together" ON)
# On in the preset dev. The preset does not set it, so that a programmer's own choice lasts.
option(SYNCLINE_LARGE_UNITS "Compile several folders together: a faster build, but slower edits"
       ${SYNCLINE_FAULTS})
option(SYNCLINE_WERROR "Treat warnings as errors" OFF)
set(SYNCLINE_SANITIZE "" CACHE STRING "Value of -fsanitize=, empty for none")

# conda-forge has the cross compilers only as GCC 15, which knows the same C++23.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16
   AND NOT SYNCLINE_CROSS_COMPILER)
  message(FATAL_ERROR "Syncline needs GCC 16 or later, but ${CMAKE_CXX_COMPILER} is GCC "
                      "${CMAKE_CXX_COMPILER_VERSION}. CONTRIBUTING.md says how to get it. Then "
                      "remove ${CMAKE_BINARY_DIR}, which remembers the compiler.")
endif()

include(SynclineSteadyClock)

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
string(REPLACE -O3 -O2 CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
endif()

find_program(SYNCLINE_CCACHE ccache)
if(SYNCLINE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${SYNCLINE_CCACHE})
  # Otherwise clang rejects a cached precompiled header after a new checkout of the same files.
  add_compile_options("$<$<COMPILE_LANG_AND_ID:CXX,Clang>:SHELL:-Xclang -fno-pch-timestamp>")
endif()

# Links a test program in a fraction of a second. The shipped programs keep the system's linker.
find_program(SYNCLINE_MOLD mold)
if(SYNCLINE_MOLD AND CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT WIN32)
  set(CMAKE_LINKER_TYPE MOLD)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # g++ collects its garbage from 128 MiB on, which takes 7 % of its time. The unit is KiB.
  add_compile_options(--param=ggc-min-heapsize=786432)
endif()

add_compile_options(-Wall -Wextra -Wconversion -Wno-psabi)
if(SYNCLINE_WERROR)
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-Werror>)
endif()
if(SYNCLINE_SANITIZE)
  add_compile_options(-fsanitize=${SYNCLINE_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer -g1)
  add_link_options(-fsanitize=${SYNCLINE_SANITIZE})
endif()

# Debian's hardening, and the bounds checks of libstdc++. tests/package/hardening.py reads them from
# the programs. Debug builds are not shipped, and _FORTIFY_SOURCE hides calls from the sanitizers.
if(NOT WIN32)
  add_link_options(LINKER:-z,relro LINKER:-z,now LINKER:-z,noexecstack LINKER:--enable-new-dtags)
  if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT SYNCLINE_SANITIZE)
    include(CheckPIESupported)
    check_pie_supported()
    set(CMAKE_POSITION_INDEPENDENT_CODE ON)
    add_compile_options(-fstack-protector-strong -fstack-clash-protection -Werror=format-security
                        -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -D_GLIBCXX_ASSERTIONS)
    if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")  # the compiler for arm64 refuses this flag
      add_compile_options(-fcf-protection)
    endif()
  endif()
endif()

# Appends to the variable OUT a C++ constant NAME that holds the text of the files named after it.
function(syncline_embed OUT NAME)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ARGN})
  set(code "${${OUT}}constexpr std::string_view ${NAME} =")
  foreach(file IN LISTS ARGN)
    file(READ ${file} text)
    string(APPEND code " R\"embedded(${text})embedded\"")
  endforeach()
  set(${OUT} "${code};\n" PARENT_SCOPE)
endfunction()

# A layer's sources: every .cpp of its folder, the platform files only on their platform.
function(syncline_sources OUT)
  file(GLOB_RECURSE all CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
  if(WIN32)
    list(FILTER all EXCLUDE REGEX "_posix\\.cpp$")
  else()
    list(FILTER all EXCLUDE REGEX "_win32\\.cpp$")
  endif()
  list(FILTER all EXCLUDE REGEX "/main\\.cpp$")
  set(${OUT} ${all} PARENT_SCOPE)
endfunction()

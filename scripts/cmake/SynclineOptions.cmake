# Language level, warnings, sanitizers and output folders shared by every target.
option(SYNCLINE_TESTS "Build the tests" ON)
option(SYNCLINE_UNITY "Compile each folder as one translation unit" ON)
option(SYNCLINE_WERROR "Treat warnings as errors" OFF)
set(SYNCLINE_SANITIZE "" CACHE STRING "Value of -fsanitize=, empty for none")

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
string(REPLACE -O3 -O2 CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

find_program(SYNCLINE_CCACHE ccache)
if(SYNCLINE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${SYNCLINE_CCACHE})
endif()

add_compile_options(-Wall -Wextra -Wconversion -Wno-psabi)
if(SYNCLINE_WERROR)
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-Werror>)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13)
  # False alarms on string concatenation (GCC bug 105651).
  add_compile_options($<$<CONFIG:Release>:-Wno-restrict>)
endif()
if(SYNCLINE_SANITIZE)
  add_compile_options(-fsanitize=${SYNCLINE_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer -g1)
  add_link_options(-fsanitize=${SYNCLINE_SANITIZE})
endif()

# Debian's hardening; tests/package/hardening.py reads it from the programs. Debug builds are not
# shipped, and _FORTIFY_SOURCE hides calls from the sanitizers.
if(NOT WIN32)
  add_link_options(LINKER:-z,relro LINKER:-z,now LINKER:-z,noexecstack)
  if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT SYNCLINE_SANITIZE)
    include(CheckPIESupported)
    check_pie_supported()
    set(CMAKE_POSITION_INDEPENDENT_CODE ON)
    add_compile_options(-fstack-protector-strong -fstack-clash-protection -Werror=format-security
                        -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
  endif()
endif()

# For a TARGET in which little time is spent. Optimising instrumented code takes two thirds of the
# compiler's time.
function(syncline_unoptimised_under_sanitizers TARGET)
  if(SYNCLINE_SANITIZE)
    target_compile_options(${TARGET} PRIVATE -O0)
  endif()
endfunction()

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

# Compiles the sources of each folder of TARGET as one translation unit. Headers and templates are
# then compiled once per folder, which makes a full build several times as fast. The price: names
# in unnamed namespaces must be unique within a folder.
function(syncline_unity TARGET)
  get_target_property(sources ${TARGET} SOURCES)
  foreach(source IN LISTS sources)
    get_filename_component(source ${source} ABSOLUTE)
    get_filename_component(folder ${source} DIRECTORY)
    get_filename_component(folder ${folder} NAME)
    if(source MATCHES "_win32\\.cpp$")  # keeps the macros of Windows from the other files
      string(APPEND folder _win32)
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${folder})
  endforeach()
  set_target_properties(${TARGET} PROPERTIES UNITY_BUILD ${SYNCLINE_UNITY} UNITY_BUILD_MODE GROUP)
  # g++ takes an included source for a header, and warns of the unnamed namespaces in it.
  target_compile_options(${TARGET} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
endfunction()

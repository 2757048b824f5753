# Toolchain: builds with Debian's clang, for the sanitizers and the fuzzers. By itself, clang would
# take Debian's libstdc++, which lacks much of C++23. So it gets that of the GCC in PATH.
set(CMAKE_C_COMPILER clang-22)
set(CMAKE_CXX_COMPILER clang++-22)

# Sets OUT to the real path of a FILE that comes with GCC.
function(syncline_file_of_gcc OUT FILE)
  execute_process(COMMAND g++ -print-file-name=${FILE} OUTPUT_VARIABLE path
                  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${path} path)
  set(${OUT} ${path} PARENT_SCOPE)
endfunction()

syncline_file_of_gcc(start_file crtbegin.o)
cmake_path(GET start_file PARENT_PATH gcc)
set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${gcc})

# The library's own directory also has libuv, zstd and OpenSSL, which must not replace Debian's.
syncline_file_of_gcc(library libstdc++.so)
set(runtime ${CMAKE_BINARY_DIR}/runtime)
file(MAKE_DIRECTORY ${runtime})
foreach(name libstdc++.so libstdc++.so.6)
  file(CREATE_LINK ${library} ${runtime}/${name} SYMBOLIC)
endforeach()
set(CMAKE_EXE_LINKER_FLAGS_INIT "-L${runtime} -Wl,-rpath,${runtime}")

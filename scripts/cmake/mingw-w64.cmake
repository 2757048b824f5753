# Toolchain: builds for 64-bit Windows with conda-forge's GCC, which uses UCRT and win32 threads.
# Run scripts/packaging/build-libraries first. It fills the prefix that is named below.
set(CMAKE_SYSTEM_NAME Windows)
set(CMAKE_SYSTEM_PROCESSOR x86_64)
set(SYNCLINE_CROSS_COMPILER ON)
set(cross /usr/local/lib/syncline-cross/windows)  # see scripts/lib/toolchain.sh
set(CMAKE_C_COMPILER ${cross}/bin/x86_64-w64-mingw32-gcc)
set(CMAKE_CXX_COMPILER ${cross}/bin/x86_64-w64-mingw32-g++)
set(CMAKE_RC_COMPILER ${cross}/bin/x86_64-w64-mingw32-windres)
get_filename_component(SYNCLINE_WINDOWS_PREFIX
                       ${CMAKE_CURRENT_LIST_DIR}/../../build/windows-libraries/prefix ABSOLUTE)
set(SYNCLINE_ENET_SOURCES ${SYNCLINE_WINDOWS_PREFIX}/../sources/enet)

# Nothing of the host may be found: its headers are glibc's.
set(CMAKE_FIND_ROOT_PATH ${cross}/x86_64-w64-mingw32/sysroot ${SYNCLINE_WINDOWS_PREFIX})
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_LIBDIR} ${SYNCLINE_WINDOWS_PREFIX}/lib/pkgconfig)
set(ENV{PKG_CONFIG_PATH} "")

# g++ does not align the stack for AVX on Windows (GCC bug 54412), so no move may need alignment.
set(CMAKE_C_FLAGS_INIT
    "-D_WIN32_WINNT=0x0A00 -DNTDDI_VERSION=0x0A000006 -Wa,-muse-unaligned-vector-move")
set(CMAKE_CXX_FLAGS_INIT "${CMAKE_C_FLAGS_INIT} -Wa,-mbig-obj")

# Each program is one file, without DLLs.
set(CMAKE_EXE_LINKER_FLAGS_INIT -static)

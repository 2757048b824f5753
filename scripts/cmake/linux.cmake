# Toolchain: builds the programs that are shipped for Linux. They need nothing but glibc 2.34.
# SYNCLINE_TARGET is linux-amd64 or linux-arm64. Either can be built on the other.
# Run scripts/packaging/build-libraries first. It fills the prefix that is named below.
set(CMAKE_TRY_COMPILE_PLATFORM_VARIABLES SYNCLINE_TARGET)
set(CMAKE_SYSTEM_NAME Linux)
if(SYNCLINE_TARGET STREQUAL "linux-arm64")
  set(CMAKE_SYSTEM_PROCESSOR aarch64)
else()
  set(CMAKE_SYSTEM_PROCESSOR x86_64)
endif()
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL CMAKE_HOST_SYSTEM_PROCESSOR)
  set(SYNCLINE_CROSS_COMPILER ON)
  set(cross /usr/local/lib/syncline-cross/${SYNCLINE_TARGET})  # see scripts/lib/toolchain.sh
  set(CMAKE_C_COMPILER ${cross}/bin/${CMAKE_SYSTEM_PROCESSOR}-conda-linux-gnu-gcc)
  set(CMAKE_CXX_COMPILER ${cross}/bin/${CMAKE_SYSTEM_PROCESSOR}-conda-linux-gnu-g++)
  set(SYNCLINE_CROSS_SYSROOT ${cross}/${CMAKE_SYSTEM_PROCESSOR}-conda-linux-gnu/sysroot)
endif()
get_filename_component(SYNCLINE_LINUX_PREFIX
                       ${CMAKE_CURRENT_LIST_DIR}/../../build/${SYNCLINE_TARGET}-libraries/prefix
                       ABSOLUTE)
set(SYNCLINE_ENET_SOURCES ${SYNCLINE_LINUX_PREFIX}/../sources/enet)

# No library of the host may be found: the prefix has the static ones.
set(CMAKE_FIND_ROOT_PATH ${SYNCLINE_LINUX_PREFIX})
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_LIBDIR} ${SYNCLINE_LINUX_PREFIX}/lib/pkgconfig)
set(ENV{PKG_CONFIG_PATH} "")

# char has a sign on x86-64, where the simulator and the fuzzers run. On arm64 it would have none.
set(CMAKE_CXX_FLAGS_INIT -fsigned-char)

# glibc stays the system's, because it loads the system's modules for user and host names.
set(CMAKE_EXE_LINKER_FLAGS_INIT "-static-libstdc++ -static-libgcc")

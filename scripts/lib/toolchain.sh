# shellcheck shell=bash
# GCC, CMake and Node.js in the versions that Syncline needs, which Debian 12 and 13 do not have.
# Sourced by scripts/install-deps, after common.sh, which sets `toolchain`.
toolchain=${toolchain:?}

gcc_version=16
cmake_version=4.4
node_version=26
cross_gcc_version=15 # the latest that conda-forge has for other systems
cross_compilers=/usr/local/lib/syncline-cross # as in scripts/cmake/linux.cmake and mingw-w64.cmake

# has_version OLDEST COMMAND...: whether the first number that COMMAND prints is OLDEST or later.
has_version() {
  local printed
  printed=$("${@:2}" 2>/dev/null) && [[ $printed =~ [0-9][0-9.]* ]] &&
    printf '%s\n' "$1" "${BASH_REMATCH[0]}" | sort --version-sort --check=quiet
}

# lacking_programs GROUP...: prints, one to a line, what these groups of install-deps need and PATH
# does not have.
lacking_programs() {
  if [[ " $* " == *" build "* ]]; then
    # CMake itself checks a compiler that the user has chosen.
    [[ ${CXX:-} ]] || has_version "$gcc_version" c++ -dumpfullversion || echo "GCC $gcc_version"
    has_version "$cmake_version" cmake --version || echo "CMake $cmake_version"
  fi
  if [[ " $* " == *" test "* || " $* " == *" lint "* ]]; then
    has_version "$node_version" node --version || echo "Node.js $node_version"
  fi
}

# compiler_wrapper COMPILER: prints a script that runs conda-forge's COMPILER with the system's
# headers and libraries. Programs find its libstdc++ by their run path, except for those that we
# ship, which have that library built in.
compiler_wrapper() {
  local processor
  processor=$(uname -m)
  cat <<END
#!/bin/sh
case " \$* " in
  *" -static-libstdc++ "*) ;;
  *) set -- "\$@" -Wl,-rpath,$toolchain/runtime ;;
esac
exec $toolchain/bin/$processor-conda-linux-gnu-$1 --sysroot=/ -B/usr/lib/$processor-linux-gnu "\$@"
END
}

# install_toolchain [sudo]: installs all three programs from conda-forge into $toolchain. Only our
# scripts have that directory in their PATH, so the system keeps its own versions.
install_toolchain() {
  local pair program partial=$toolchain/path.partial
  say "installing GCC $gcc_version, CMake $cmake_version and Node.js $node_version in $toolchain"
  umask 022
  "$@" rm -rf "$toolchain"
  "$@" "$(command -v micromamba)" create -q -y -p "$toolchain" -c conda-forge \
    "gxx_impl_linux-$(uname -m | sed s/x86_//)=$gcc_version" "cmake=$cmake_version" \
    "nodejs=$node_version" || die "micromamba failed (see above)"
  "$@" rm "$toolchain"/lib/gcc/*/*/specs # it gives every program a run path
  "$@" mkdir "$partial" "$toolchain/runtime"
  # lib/ also has libuv, zstd and OpenSSL, which must not replace Debian's in our programs.
  "$@" ln -s "$toolchain"/lib/lib{stdc++,gcc_s,atomic,*san}.so.* "$toolchain/runtime"
  for pair in cc:gcc c++:g++; do
    program=${pair#*:}
    compiler_wrapper "$program" | "$@" tee "$partial/$program" >/dev/null
    "$@" chmod 755 "$partial/$program"
    "$@" ln -s "$program" "$partial/${pair%:*}" # ccache knows GCC by the name that a link leads to
  done
  for program in cmake ctest node npm; do "$@" ln -s "../bin/$program" "$partial"; done
  "$@" ln -sr "$toolchain"/bin/*-conda-linux-gnu-gcov "$partial/gcov"
  "$@" mv "$partial" "$toolchain/path"
  say "to call cmake yourself, first run: export PATH=$toolchain/path:\$PATH"
}

# has_cross_compiler windows|linux-amd64|linux-arm64
has_cross_compiler() { [[ -e $cross_compilers/$1/gcc-$cross_gcc_version-is-complete ]]; }

# install_cross_compiler windows|linux-amd64|linux-arm64 [sudo]
install_cross_compiler() {
  local prefix=$cross_compilers/$1 glibc=2.34 packages
  # The static libraries of Debian 13 call functions that the oldest glibc does not have.
  [[ $(os_release VERSION_CODENAME) == bookworm ]] || glibc=2.39
  case $1 in
    windows) packages=("gxx_impl_win-64=$cross_gcc_version") ;;
    linux-amd64) packages=("gxx_impl_linux-64=$cross_gcc_version" "sysroot_linux-64=$glibc") ;;
    linux-arm64)
      packages=("gxx_impl_linux-aarch64=$cross_gcc_version" "sysroot_linux-aarch64=$glibc")
      ;;
  esac
  say "installing GCC $cross_gcc_version for $1 in $prefix"
  umask 022
  "${@:2}" rm -rf "$prefix"
  # A sysroot asks for its glibc on this machine, although nothing runs with it here.
  "${@:2}" env CONDA_OVERRIDE_GLIBC=$glibc "$(command -v micromamba)" create -q -y -p "$prefix" \
    -c conda-forge "${packages[@]}" || die "micromamba failed (see above)"
  [[ $1 == windows ]] || "${@:2}" rm "$prefix"/lib/gcc/*/*/specs # it gives every program a run path
  "${@:2}" touch "$prefix/gcc-$cross_gcc_version-is-complete"
}

# shellcheck shell=bash
# GCC, CMake and Node.js in the versions that Syncline needs, which Debian 12 and 13 do not have.
# Sourced by scripts/install-deps, after common.sh, which sets `toolchain`.
toolchain=${toolchain:?}

gcc_version=16
cmake_version=4.4
node_version=26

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
  if [[ " $* " == *" test "* ]]; then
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
  for pair in cc:gcc gcc:gcc c++:g++ g++:g++; do
    compiler_wrapper "${pair#*:}" | "$@" tee "$partial/${pair%:*}" >/dev/null
  done
  "$@" chmod 755 "$partial"/*
  for program in cmake ctest node npm; do "$@" ln -s "../bin/$program" "$partial"; done
  "$@" ln -sr "$toolchain"/bin/*-conda-linux-gnu-gcov "$partial/gcov"
  "$@" mv "$partial" "$toolchain/path"
  say "to call cmake yourself, first run: export PATH=$toolchain/path:\$PATH"
}

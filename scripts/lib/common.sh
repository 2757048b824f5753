# shellcheck shell=bash
# Sourced by the scripts beside this folder. Needs nothing but bash and coreutils.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)

# Where scripts/install-deps puts GCC, CMake and Node.js, if the system's are too old.
toolchain=/usr/local/lib/syncline-toolchain
PATH=$toolchain/path:$PATH

say() { printf '== %s\n' "$*" >&2; }

die() {
  printf '%s: %s\n' "$(basename "$0")" "$*" >&2
  exit 1
}

# Prefers the system's Python to a shim on PATH. The scripts need only the standard library.
find_python() {
  local candidate
  for candidate in /usr/bin/python3 python3; do
    if "$candidate" -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; then
      command -v "$candidate"
      return
    fi
  done
  die "Python 3.11 or later was not found"
}

# os_release NAME: prints a field of /etc/os-release, such as ID.
os_release() {
  sed -n "s/^$1=//p" /etc/os-release | tr -d '"'
}

# Prints the package that has llhttp: its C sources in older releases, else the library.
llhttp_package() {
  case $(os_release VERSION_CODENAME) in
    bookworm | noble) echo node-llhttp ;;
    *) echo libllhttp-dev ;;
  esac
}

# Prints the KiB of memory that are available, also within the limit of a container.
available_memory() {
  local kib file limit
  kib=$(sed -n 's/^MemAvailable: *\([0-9]*\) kB/\1/p' /proc/meminfo)
  for file in /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes; do
    limit=$(cat "$file" 2>/dev/null || true)
    if [[ $limit =~ ^[0-9]+$ ]] && ((limit / 1024 < kib)); then kib=$((limit / 1024)); fi
  done
  echo "$kib"
}

# Prints the number of jobs to run at once: one for each core, as far as the memory allows. The
# largest units take 1.7 GiB to compile.
job_count() {
  local jobs=$(($(available_memory) / (1700 * 1024)))
  ((jobs <= $(nproc))) || jobs=$(nproc)
  echo $((jobs > 0 ? jobs : 1))
}

# build PRESET [TARGET...]: configures and builds (default: all targets). Prints to standard error,
# a line for each step if that is no terminal.
build() {
  local preset=$1 targets=()
  shift
  (($#)) && targets=(--target "$@")
  cd "$root"
  say "building preset $preset in build/$preset"
  cmake --preset "$preset" --log-level=WARNING >&2 || die "cmake --preset $preset failed"
  cmake --build --preset "$preset" -j"$(job_count)" "${targets[@]}" >&2 ||
    die "the build of preset $preset failed"
}

# cache_entry BUILD_DIR NAME: prints the value of a CMake variable of that build, if it has one.
cache_entry() {
  sed -n "s/^$2:[A-Z]*=//p" "$1/CMakeCache.txt"
}

# Prints the comment at the top of the running script, and ends it.
usage() {
  sed -n '2,/^source/s/^# \?//p' "$0"
  exit 0
}

# run_python FILE [ARGUMENT...]: becomes the Python program FILE, named from the project's root.
run_python() {
  exec "$(find_python)" -B "$root/$1" "${@:2}"
}

# asks_for_help [ARGUMENT...]
asks_for_help() {
  local word
  for word in "$@"; do [[ $word == -h || $word == --help ]] && return 0; done
  return 1
}

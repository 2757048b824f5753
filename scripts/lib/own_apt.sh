# shellcheck shell=bash
# Fetches and unpacks the distribution's packages without installing them. Uses the machine's
# mirrors, but package lists of its own. Source it after common.sh, and call open_apt first.

# open_apt DIRECTORY ARCHITECTURE: packages go to DIRECTORY/sources, and messages to $log.
open_apt() {
  work=$1 architecture=$2 log=$1/log lists_in_use=
  mkdir -p "$work"/{sources,apt/lists/partial,apt/archives/partial}
  : >"$log"
}

fail() {
  tail -n 30 "$log" >&2
  die "$1 (see above, and $log)"
}

own_apt() {
  apt-get -q -o Dir::Etc::sourcelist="$work/apt/sources.list" -o Dir::Etc::sourceparts=/dev/null \
    -o Dir::State::lists="$work/apt/lists" -o Dir::Cache="$work/apt" -o Acquire::Retries=5 \
    -o APT::Architecture="$architecture" -o APT::Architectures="$architecture" \
    -o Dir::State::status=/dev/null -o APT::Sandbox::User="$(id -un)" "$@" >>"$log" 2>&1
}

retry() {
  "$@" || { sleep 2 && "$@"; } || { sleep 8 && "$@"; }
}

# mirror_of SUITE: prints the address from which this machine gets SUITE, if there is one. Other
# vendors use the same names for their suites, so an address that looks like a mirror goes first.
mirror_of() {
  # shellcheck disable=SC2016 # apt expands these
  apt-get indextargets --no-release-info --format '$(RELEASE) $(COMPONENT) $(REPO_URI)' |
    awk -v suite="$1" '
      $1 != suite || $2 != "main" { next }
      !first { first = $3 }
      !best && $3 ~ /(debian|ubuntu|ports|security)(\.list)?\/?$/ { best = $3 }
      END { print best ? best : first }'
}

# use_lists deb|deb-src RELEASE: lets apt see that release with its updates, and no other. apt then
# takes the highest version. With $needs_all_lists set, a missing list is an error, because it could
# hide a security fix.
use_lists() {
  local own options mirror security components=main
  [[ $* != "$lists_in_use" ]] || return 0
  own=$(os_release VERSION_CODENAME)
  options="[signed-by=/usr/share/keyrings/$(os_release ID)-archive-keyring.gpg]"
  [[ $(os_release ID) != ubuntu ]] || components+=" universe"
  mirror=$(mirror_of "$own")
  [[ $mirror ]] || die "apt knows no mirror of $own; add one to its sources"
  security=$(mirror_of "$own-security")
  {
    echo "$1 $options $mirror $2 $components"
    echo "$1 $options $mirror $2-updates $components"
    echo "$1 $options ${security:-${mirror%/}-security} $2-security $components"
  } >"$work/apt/sources.list"
  retry own_apt update --error-on=any --no-list-cleanup || [[ -z ${needs_all_lists-} ]] ||
    fail "could not fetch the package lists of $2; do apt's sources have $own-security?"
  lists_in_use=$*
}

enter_empty_download_directory() {
  rm -rf "$work/download" && mkdir "$work/download" && cd "$work/download" || return
}

unpack_source() (
  enter_empty_download_directory && own_apt source --only-source "$1" && mv ./*/ "$work/sources/$1"
)

unpack_compiled() (
  enter_empty_download_directory && own_apt download "$1" &&
    dpkg-deb --raw-extract ./*.deb unpacked && mv unpacked "$work/sources/$1"
)

# fetch_source PACKAGE [RELEASE]: takes the package from that release of the distribution, and by
# default from this machine's. Does nothing if the package is unpacked already.
fetch_source() {
  local release releases=("${2:-$(os_release VERSION_CODENAME)}")
  [[ ! -d $work/sources/$1 ]] || return 0
  [[ ${releases[0]} != bookworm ]] || releases+=(trixie) # a mirror may lack the older sources
  for release in "${releases[@]}"; do
    say "fetching the sources of $1 from $release"
    use_lists deb-src "$release"
    retry unpack_source "$1" && return
  done
  fail "could not fetch the sources of $1"
}

# has_our_enet DIRECTORY: whether it has the release of ENet that SynclineEnet.cmake demands.
has_our_enet() {
  grep -qs '^#define ENET_VERSION_PATCH 18\b' "$1/include/enet/enet.h"
}

# Fetches ENet 1.3.18. Debian 12 and Ubuntu 24.04 have 1.3.17, so it comes from their successors.
fetch_enet() {
  local release=trixie
  [[ $(os_release ID) != ubuntu ]] || release=resolute
  has_our_enet "$work/sources/enet" || rm -rf "$work/sources/enet"
  fetch_source enet "$release"
  has_our_enet "$work/sources/enet" || die "$release has no ENet 1.3.18; see cli/manual/install.md"
}

# fetch_compiled PACKAGE: does nothing if the package is unpacked already.
fetch_compiled() {
  [[ ! -d $work/sources/$1 ]] || return 0
  say "fetching $1"
  use_lists deb "$(os_release VERSION_CODENAME)"
  retry unpack_compiled "$1" || fail "could not fetch $1"
}

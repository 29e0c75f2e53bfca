# Shared by the scripts in this folder; sourced, never run. Sets `root` and enters it.
# shellcheck shell=bash

set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
cd "$root"

# Compilers' paths stay relative to the tree, so that ccache serves every checkout from one cache.
export CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1

# scripts/install-toolchain puts there what the system lacks.
toolchain=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/cairn/toolchain
[[ :$PATH: == *:$toolchain/bin:* ]] || PATH=$toolchain/bin:$PATH

say() { printf '%s\n' "$*"; }
die() {
  printf '%s: %s\n' "$(basename "$0")" "$*" >&2
  exit 1
}
usage_error() {
  printf '%s: %s\nTry: %s --help\n' "$(basename "$0")" "$*" "$0" >&2
  exit 2
}

# Prints the comment block at the top of the running script, which is its help.
print_help() { awk 'NR > 1 { if (!/^#/) exit; sub(/^# ?/, ""); print }' "$0"; }

# Derivatives such as Ubuntu have other versions of the packages, and do not count.
is_debian() { grep -qsxE 'ID="?debian"?' /etc/os-release; }

can_install() { ((EUID == 0)) || sudo -V >/dev/null 2>&1; }

# builds_here PRESET — whether this system has what PRESET needs. On Debian, the scripts install it if they may.
builds_here() {
  if is_debian; then
    local group=--unit
    [[ $1 != release ]] || group=--build
    if can_install || [[ -z $(scripts/install-dependencies $group --list) ]]; then return; fi
    podman info >/dev/null 2>&1 || docker info >/dev/null 2>&1 || return 0 # scripts/install-dependencies explains
    say "Packages are missing, and installing them takes root, so cairn is built in a container." >&2
    return 1
  fi
  [[ -f build/$1/build.ninja ]] && return
  mkdir -p "build/$1"
  cmake --preset "$1" >"build/$1/configure.log" 2>&1 && return
  rm -f "build/$1/build.ninja" "build/$1/CMakeCache.txt"
  say "This system lacks tools or libraries (see build/$1/configure.log), so cairn is built in a Debian of its own." >&2
  return 1
}

# How many compilers may run at once: one per core, and one per 1.75 GB of free memory, which the largest batches take.
build_jobs() {
  local cores by_memory
  cores=$(nproc)
  by_memory=$(awk '/^MemAvailable:/ { print int($2 / 1835008) }' /proc/meminfo)
  ((by_memory < 1)) && by_memory=1
  echo $((cores < by_memory ? cores : by_memory))
}

# Lets malloc use transparent huge pages, which speeds up compilers. Real nodes are tested without it.
use_huge_pages() { export GLIBC_TUNABLES=${GLIBC_TUNABLES-glibc.malloc.hugetlb=1}; }

# needs_clang_14 PROGRAM — ends with 77 (skipped) if clang's PROGRAM is another version: each judges in its own way.
needs_clang_14() {
  local version
  command -v "$1" >/dev/null || die "$1 is missing; run scripts/install-dependencies"
  version=$("$1" --version | grep -oE 'version [0-9]+')
  [[ $version == 'version 14' ]] && return
  say "the rules are for $1 14, of Debian 12; this is $version"
  exit 77
}

# The C++ files that are ours, NUL-separated.
list_sources() {
  local folders=()
  for folder in src include examples tests; do [[ -d $folder ]] && folders+=("$folder"); done
  find "${folders[@]}" -type f \( -name '*.h' -o -name '*.cc' \) -print0 | sort -z
}

# Builds earlier releases for upgrade tests; sourced behind common.sh, never run.
# shellcheck shell=bash

# build_release COMMIT — prints the path of its binary, which is kept in build/releases.
build_release() {
  local commit tree
  commit=$(git rev-parse --verify --quiet "$1^{commit}") || usage_error "'$1' is not a commit"
  tree=build/releases/$commit
  if [[ ! -x $tree/build/release/bin/cairn ]]; then
    mkdir -p "$tree"
    git archive "$commit" | tar -x -C "$tree"
    "$tree/scripts/build" release cairn >&2 || return
  fi
  realpath "$tree/build/release/bin/cairn"
}

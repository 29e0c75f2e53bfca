# What builds the container image of a node; sourced behind common.sh, never run.
# shellcheck shell=bash
# shellcheck disable=SC2154 # common.sh sets root
source "$root/scripts/lib/debian-root.sh"

# use_podman FOLDER — podman keeps images and containers there.
use_podman() {
  local needed
  for needed in podman runc; do
    command -v "$needed" >/dev/null || die "there is no $needed; first: apt-get install podman runc"
  done
  cat >"$1/storage.conf" <<END
[storage]
driver = "vfs"
runroot = "$1/run"
graphroot = "$1/images"
END
  # What works without systemd, too, and within this machine's limits.
  cat >"$1/containers.conf" <<END
[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[network]
network_backend = "netavark"
network_config_dir = "$1/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
END
  export CONTAINERS_STORAGE_CONF=$1/storage.conf CONTAINERS_CONF=$1/containers.conf
}

# build_image FOLDER [PODMAN_OPTION...] — packaging/Containerfile as the image `cairn`. The image below it,
# debian:bookworm-slim, is made by debootstrap, with this machine's package sources. This machine's micromamba
# stands in for that image. The build uses this machine's compiler cache.
build_image() {
  local cache=()
  [[ ! -d $(ccache -k cache_dir 2>/dev/null) ]] || cache=(--volume "$(ccache -k cache_dir):/root/.cache/ccache")
  say "== the image"
  mkdir "$1/debian"
  make_debian_root bookworm "$1/debian"
  tar --directory "$1/debian" --create . | podman import --quiet - docker.io/library/debian:bookworm-slim >/dev/null
  rm -rf "$1/debian"
  tar --directory "$(dirname "$(command -v micromamba)")" --create --dereference --transform 's|^|bin/|' micromamba |
    podman import --quiet - docker.io/mambaorg/micromamba:2 >/dev/null
  podman build --isolation chroot --network host --layers=false "${cache[@]}" "${@:2}" --format docker \
    --file packaging/Containerfile --tag cairn . \
    >"$1/log" 2>&1 || { cat "$1/log" >&2 && die "the image cannot be built"; }
}

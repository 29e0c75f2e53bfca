# What makes a bare Debian; sourced behind common.sh, never run.
# shellcheck shell=bash

# make_debian_root RELEASE FOLDER [PACKAGE...] — a bare Debian (bookworm, trixie) in FOLDER, which is empty, with these
# packages and with this machine's package sources; with Debian's own if this machine runs another release.
make_debian_root() {
  local release=$1 folder=$2 packages=ca-certificates
  shift 2
  ((EUID == 0)) || die "only root can make another root"
  command -v debootstrap >/dev/null || die "there is no debootstrap; first: apt-get install debootstrap"
  (($# == 0)) || packages+=$(printf ',%s' "$@")
  debootstrap --variant=minbase --include="$packages" "$release" "$folder" >"$folder.log" ||
    die "debootstrap failed, see $folder.log"
  rm "$folder.log"
  chmod 0755 "$folder" # mktemp makes folders that only root may enter
  if grep -qx "VERSION_CODENAME=$release" /etc/os-release; then
    cp -R /etc/apt/. "$folder/etc/apt/"
  elif is_debian; then
    cp -R /etc/apt/apt.conf.d/. "$folder/etc/apt/apt.conf.d/"
  fi
  # A proxy between this machine and the registries may have its own certificate authority.
  if compgen -G '/usr/local/share/ca-certificates/*' >/dev/null; then
    cp -RL /usr/local/share/ca-certificates/. "$folder/usr/local/share/ca-certificates"
    chroot "$folder" /usr/sbin/update-ca-certificates >/dev/null
  fi
  cp /etc/resolv.conf /etc/hosts "$folder/etc/"
  # For scripts/install-toolchain.
  if command -v micromamba >/dev/null; then cp "$(command -v micromamba)" "$folder/usr/local/bin/"; fi
}

# run_in_debian_root FOLDER [SOURCE TARGET]... -- COMMAND... — runs COMMAND with FOLDER as its root directory, and with
# this machine's directories SOURCE mounted at TARGET.
run_in_debian_root() {
  # The mounts end with the namespace.
  unshare --mount --propagation slave bash -euc "$(declare -f enter_debian_root)"' && enter_debian_root "$@"' _ "$@"
}

# Unlike chroot, pivot_root holds for nsenter and allows user namespaces, both of which tests use.
enter_debian_root() {
  local folder=$1
  set -- /proc /proc /sys /sys /dev /dev "${@:2}"
  mount --bind "$folder" "$folder"
  while [[ $1 != -- ]]; do
    mkdir -p "$folder$2"
    mount --rbind "$1" "$folder$2"
    shift 2
  done
  cp /etc/resolv.conf "$folder/etc/"
  cd "$folder" || exit
  pivot_root . .
  export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  umount --lazy .
  cd / || exit
  exec "${@:2}"
}

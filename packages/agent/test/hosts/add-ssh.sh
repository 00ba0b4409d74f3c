#!/bin/bash
# SPDX-License-Identifier: MPL-2.0
# Turns a container image of build-image.sh into a bare server: with sshd and sudo, but without Docker. Test machines have
# no way out, so a repository in /srv/mirror stands in for Debian's.
#
# usage: add-ssh.sh IMAGE DIRECTORY
set -euo pipefail
[ -n "${OWN_MOUNTS:-}" ] || OWN_MOUNTS=1 exec unshare --mount --pid --fork --kill-child --mount-proc bash "$0" "$@"
root=$2/root
cp -a "$1/root" "$root"
mount -t proc proc "$root/proc"
cp -L /etc/hosts /etc/resolv.conf "$root/etc"
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root/usr/sbin/policy-rc.d"
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/test"

DEBIAN_FRONTEND=noninteractive chroot "$root" sh -ec '
  apt-get update
  apt-get install -y --no-install-recommends openssh-server sudo sudo-rs
  apt-get clean
  apt-get install -y --no-install-recommends --download-only docker.io docker-cli conntrack containernetworking-plugins \
    nftables wireguard-tools wireguard-go
  mkdir /srv/mirror
  cd /srv/mirror
  for deb in /var/cache/apt/archives/*.deb; do
    name=$(dpkg-deb -f "$deb" Package).deb
    mv "$deb" "$name"
    dpkg-deb -f "$name"
    printf "Filename: ./%s\nSize: %s\nSHA256: %.64s\n\n" "$name" "$(stat -c %s "$name")" "$(sha256sum "$name")"
  done >Packages
  echo "deb [trusted=yes] file:/srv/mirror ./" >/etc/apt/sources.list
  usermod -aG sudo admin'

umount "$root/proc"
rm -r "$root"/{usr/sbin/policy-rc.d,etc/resolv.conf,var/lib/apt/lists/*}
printf '127.0.0.1 localhost\n::1 localhost\n' >"$root/etc/hosts"

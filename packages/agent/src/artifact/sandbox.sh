#!/bin/sh
# SPDX-License-Identifier: MPL-2.0
# Builds the sandbox of an artifact fetcher and runs the fetcher in it. Started by sandbox.ts as the first process of new mount
# and PID namespaces.
#
# usage: sandbox.sh root work program entry node uid owner node-flags [extra path ...]
set -eu
root=$1 work=$2 program=$3 entry=$4 node=$5 uid=$6 owner=$7 flags=$8
shift 8
mount -t tmpfs -o mode=755,nosuid,nodev,size=64m tmpfs "$root"
cd "$root"
mkdir -p work tmp home dev proc etc/ssh
show() {
  [ -e "$1" ] || return 0
  if [ -d "$1" ]; then mkdir -p "$root$2"; else mkdir -p "$root${2%/*}"; : > "$root$2"; fi
  mount --bind "$1" "$root$2"
  mount -o remount,bind,ro,nosuid,nodev "$root$2"
}
for each in /bin /sbin /lib /lib32 /lib64 /libx32; do
  if [ -L "$each" ]; then ln -s "$(readlink "$each")" "$root$each"; else show "$each" "$each"; fi
done
for each in /usr /etc/ssl /etc/pki /etc/ca-certificates /etc/crypto-policies /etc/alternatives; do show "$each" "$each"; done
for each in etc/ssl/private etc/pki/tls/private; do
  if [ -d "$each" ] && [ ! -L "$each" ]; then mount -t tmpfs -o mode=755 tmpfs "$each"; fi
done
for each in "$@"; do show "$each" "$each"; done
for each in null zero full random urandom; do : > "dev/$each"; mount --bind "/dev/$each" "dev/$each"; done
# Not gitconfig: it can hold credentials.
for each in hosts host.conf resolv.conf nsswitch.conf gai.conf services protocols passwd group ld.so.cache \
  localtime ssh/ssh_config ssh/ssh_known_hosts; do
  if [ -f "/etc/$each" ]; then cp -L "/etc/$each" "etc/$each"; chmod 644 "etc/$each"; fi
done
echo "artifact:x:$uid:$uid::/home:/bin/sh" >> etc/passwd
show "$program" /program
show "$node" /node
mount -t proc -o nosuid,nodev,noexec proc proc
mount --bind "$work" work
mount -o remount,bind,nosuid,nodev work
chmod 1777 tmp
drop='--no-new-privs --inh-caps=-all --bounding-set=-all'
if [ "$uid" != 0 ]; then
  chown "$uid:$uid" work home
  drop="$drop --reuid $uid --regid $uid --clear-groups"
fi
# A small repository can make git allocate without bound. Cap each process at 8 GiB, and let the kernel kill these first.
ulimit -d 8388608 2>/dev/null || :
echo 1000 > proc/self/oom_score_adj
status=0
HOME=/home chroot "$root" setpriv $drop /node $flags "/program/$entry" /work /home || status=$?
kill -9 -1 2>/dev/null || :
[ -z "$owner" ] || chown -hR "$owner" work
exit $status

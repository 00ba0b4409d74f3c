#!/bin/sh
# SPDX-License-Identifier: MPL-2.0
# Boots the systemd of a root directory as process 1 of new namespaces. Changes go to an overlay in STATE.
#
# usage: boot-container.sh ROOT STATE CGROUP [NETWORK]
#   NETWORK  the ID of a process whose network namespace it takes, instead of a new one
set -eu
if [ $$ != 1 ]; then
  echo $$ >"$3/cgroup.procs"
  network='unshare --net'
  [ -z "${4:-}" ] || network="nsenter --net --target=$4"
  exec $network unshare --cgroup --pid --ipc --uts --mount --fork --kill-child=KILL sh "$0" "$@"
fi
mkdir -p "$2/changes" "$2/work" "$2/root"
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/changes,workdir=$2/work" "$2/root"
cd "$2/root"
cat /proc/sys/kernel/random/uuid >"$2/boot_id"
mount -t proc proc proc
# The kernel is the host's: only the settings of the container's own network may change.
mount --bind proc/sys/net proc/sys/net
mount --rbind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount --bind "$2/boot_id" proc/sys/kernel/random/boot_id
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=0755 tmpfs dev
for node in null:3 zero:5 full:7 random:8 urandom:9; do mknod -m 666 "dev/${node%:*}" c 1 "${node#*:}"; done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
mkdir dev/net
mknod -m 666 dev/net/tun c 10 200
# Docker's overlay can't be stored on another overlay.
mkdir -p "$2/docker" var/lib/docker
mount --bind "$2/docker" var/lib/docker
if [ -z "${4:-}" ]; then
  ip link add eth0 type bridge
  ip addr add 10.77.0.1/24 dev eth0
  ip link set eth0 up
  ip route add default dev eth0
fi
mkdir -p .host
pivot_root . .host
umount -l /.host
# systemd passes credentials to a service through mount propagation, and leaves that to a container's manager.
mount --make-rshared /
exec setpriv --bounding-set=-sys_time,-sys_module,-sys_rawio env -i container=serai-test /sbin/init

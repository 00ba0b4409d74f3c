#!/bin/bash
# SPDX-License-Identifier: MPL-2.0
# Usage: own-cgroups.sh NAME COMMAND…
# Runs a command with the new cgroup NAME as the root of every hierarchy.
set -eu
hierarchies=$(findmnt -rn -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS)
name=$1
shift

if [ "$name" != --inside ]; then
  while read -r path _; do
    mkdir "$path/$name"
    if [ -e "$path/cpuset.mems" ]; then
      for file in cpuset.cpus cpuset.mems; do cat "$path/$file" >"$path/$name/$file"; done
    fi
    echo $$ >"$path/$name/cgroup.procs"
  done <<<"$hierarchies"
  exec unshare --mount --cgroup bash "$0" --inside "$@"
fi

while read -r path type options; do
  umount -l "$path"
  mount -t "$type" -o "$options" "$type" "$path"
  # A cgroup of version 2 that has processes cannot pass controllers to its children.
  if [ "$type" = cgroup2 ]; then mkdir "$path/init" && echo $$ >"$path/init/cgroup.procs"; fi
done <<<"$hierarchies"
exec "$@"

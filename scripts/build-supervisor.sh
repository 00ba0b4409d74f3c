#!/bin/sh
# SPDX-License-Identifier: MPL-2.0
# Builds the native programs listed in supervisor/native/programs.txt. Needs Debian 12's gcc for both architectures
# (gcc-x86-64-linux-gnu, gcc-aarch64-linux-gnu). The build is reproducible with the versions in prebuilt/BUILD.
#
# usage: [NATIVE_DIR=sources] build-supervisor.sh [output directory] [architecture ...]
set -eu
native=$(cd "${NATIVE_DIR:-$(dirname "$0")/../packages/agent/src/supervisor/native}" && pwd)
out=${1:-$native/prebuilt}
[ $# -gt 0 ] && shift
[ $# -gt 0 ] || set -- x64 arm64

common='-Os -std=gnu11 -Wall -Wextra -Werror -nostdlib -s -frecord-gcc-switches -Wl,--build-id=none'
# _FORTIFY_SOURCE is absent because it only affects C library headers, which these programs do not use.
hardening='-fstack-protector-strong -fstack-clash-protection -Wl,-z,relro -Wl,-z,now -Wl,-z,noexecstack'
# Executables have no C library; sys.h provides their entry point and stack canary.
executable='-ffreestanding -fno-builtin -fno-asynchronous-unwind-tables -fomit-frame-pointer
  -fPIE -static-pie -Wl,--no-dynamic-linker'
addon='-fPIC -shared'

fail() {
  echo "build-supervisor.sh: $1" >&2
  exit 1
}

mkdir -p "$out"
out=$(cd "$out" && pwd)
cd "$native"
for arch in "$@"; do
  case $arch in
    x64)
      tools=x86_64-linux-gnu target='-fcf-protection=full'
      canary='-mstack-protector-guard=global' ;;
    arm64)
      tools=aarch64-linux-gnu target='-mbranch-protection=standard -mno-outline-atomics'
      # Reached through a register, because gcc would access a global canary through a relocation.
      canary='-mstack-protector-guard=sysreg -mstack-protector-guard-reg=tpidr_el0 -mstack-protector-guard-offset=0' ;;
    *) fail "unknown architecture $arch: use x64 or arm64" ;;
  esac
  while read -r kind name source; do
    case $kind in
      '' | '#'*) continue ;;
      executable) file=$out/$name-$arch flags="$executable $canary" ;;
      addon) file=$out/$name-$arch.node flags=$addon ;;
      *) fail "programs.txt: unknown kind $kind: use executable or addon" ;;
    esac
    # shellcheck disable=SC2086
    $tools-gcc $common $hardening $target $flags -o "$file" "$source"
    # Executables have no loader, so nothing would apply a relocation.
    if [ "$kind" = executable ] && $tools-readelf -rW "$file" | grep -q 'R_'; then
      fail "$name-$arch needs relocation: remove the pointers from its initialized data"
    fi
  done <programs.txt
done

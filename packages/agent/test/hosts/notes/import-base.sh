#!/bin/bash
# SPDX-License-Identifier: MPL-2.0
# Makes the image notes-base:1 from the machine's own BusyBox and PostgreSQL, since it can reach no registry.
set -euo pipefail
cd "$(mktemp -d)"
postgres=$(echo /usr/lib/postgresql/*)
programs=("$postgres"/bin/{postgres,initdb,psql,pg_isready} "$postgres"/lib/{plpgsql,dict_snowball}.so)
cp -rL --parents /bin/busybox "${programs[@]}" $(ldd "${programs[@]}" | grep -oP '\s\K/\S+' | sort -u) \
  /usr/share/postgresql/*/{*.*,timezonesets,tsearch_data,extension/plpgsql*} /usr/share/zoneinfo/UTC .
chroot . /bin/busybox --install -s /bin

install -d -o 999 -g 999 data www
install -d -m 1777 tmp
install -D -m 644 <(echo postgres:x:999:999::/tmp:/bin/sh) etc/passwd
tar -c * | docker import -c 'USER postgres' -c "ENV PATH=$postgres/bin:/bin" - notes-base:1
rm -r "$PWD"

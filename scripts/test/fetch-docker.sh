#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# Usage: fetch-docker.sh DIRECTORY
# Unpacks Debian 14's Docker Engine, CLI, buildx and containerd into DIRECTORY/bin, from the mirror that apt uses.
# Debian 12's Docker has no containerd image store. These run with the host's runc, and nothing is installed.
set -euo pipefail
mkdir -p "$1"
work=$(mktemp -d "$(realpath "$1")/partial-XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial cache/archives/partial none bin
: >status
[ -n "$(apt-get indextargets)" ] || apt-get -qq update
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sort -u | sed -n 1p)
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror forky main" >sources.list
apt=(apt-get -qq -o Acquire::Retries=5 -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts="$work/none"
  -o Dir::State::Lists="$work/lists" -o Dir::State::status="$work/status" -o Dir::Cache="$work/cache")
"${apt[@]}" update
"${apt[@]}" download docker.io docker-cli docker-buildx containerd
for package in *.deb; do dpkg-deb -x "$package" root; done
find root/usr/{bin,sbin,libexec/docker} -type f -exec mv -t bin {} +
# These fail if the packages need a newer C library than the host has.
for program in dockerd docker containerd; do "bin/$program" --version; done
mv -T bin ../bin

#!/bin/bash -e
# Releases a new version, and asks the site for it.
serai compose up

VERSION=2 serai compose up -d --wait --remove-orphans
echo "result: the site serves $(curl --retry 30 "https://$SITE")"

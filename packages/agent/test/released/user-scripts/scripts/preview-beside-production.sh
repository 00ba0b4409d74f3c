#!/bin/bash -e
# Releases a pull request beside production, tests it, and removes it.
serai compose up

SITE=pr-7.$SITE VERSION=pr-7 serai compose up -p pr-7
echo "result: the preview serves $(curl --retry 30 "https://pr-7.$SITE")"
serai compose down -p pr-7 -purge
serai job status pr-7 || echo "result: the preview is gone"
echo "result: production serves $(curl --retry 30 "https://$SITE")"

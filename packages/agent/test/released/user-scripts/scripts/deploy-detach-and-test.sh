#!/bin/bash -e
# Tests the site right after `up -d`, and pipes data into a one-off container.
serai compose up -d

VERSION=2 serai compose up -d
echo "result: the site serves $(curl --retry 30 "https://$SITE")"
echo "result: loaded $(echo rows | serai compose run --rm -T web cat)"

#!/bin/bash -e
# Goes back to the release before the last.
serai compose up
VERSION=2 serai compose up

serai compose rollback
echo "result: the site serves $(curl --retry 30 "https://$SITE")"

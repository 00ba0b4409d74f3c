#!/bin/bash -e
# Checks that the site responds while its next version warms up. It reads a directory that is mounted without ":ro".
mkdir site
echo welcome >site/index.html
cat >compose.override.yaml <<'E'
services:
  web:
    command: sh -c 'echo "started $$VERSION"; exec busybox httpd -f -p 8000 -h /site'
    volumes: ["./site:/site"]
    healthcheck: {test: "test $$VERSION = 1 -o -e /tmp/warm", interval: 3s, start_period: 5m}
E
serai compose up

echo "result: before the release: $(curl --retry 30 "https://$SITE")"
VERSION=2 serai compose up &
until serai compose logs web | grep 'started 2'; do sleep 2; done
echo "result: during the release: $(curl "https://$SITE" || echo down)"

newest=$(serai job allocs -json shop | jq -r 'max_by(.CreateIndex).ID')
until serai alloc exec "$newest" touch /tmp/warm; do sleep 2; done
wait $!

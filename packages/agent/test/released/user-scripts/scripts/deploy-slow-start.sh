#!/bin/bash -e
# Releases a service that takes over a minute to start, and has no start_period.
cat >compose.override.yaml <<'E'
services:
  web:
    command: sh -c 'sleep 90; touch /tmp/ready; exec busybox httpd -f -p 8000'
    healthcheck: {test: cat /tmp/ready, interval: 2s}
E
serai compose up
echo "result: released"

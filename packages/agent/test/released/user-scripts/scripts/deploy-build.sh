#!/bin/bash -e
# Builds the image on the laptop, and releases a change of the code.
printf 'FROM busybox:1\nCOPY code /code\n' >Dockerfile
echo 'services: {web: {build: ., init: true, command: sleep 9999}}' >compose.yaml
echo first >code
serai compose up --build

echo second >code
serai compose up --build
echo "result: runs the $(serai compose exec -T web cat /code) code"

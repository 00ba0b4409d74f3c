#!/bin/bash -e
# Deploys two apps whose files happen to give their volumes the same name.
for app in shop blog; do
  cat >$app.yaml <<E
name: $app
services: {$app-db: {image: "busybox:1", init: true, command: sleep 9999, volumes: ["data:/data"]}}
volumes: {data: {name: postgres_data}}
E
  serai compose up -f $app.yaml
done

for app in shop blog; do
  serai compose up -f $app.yaml
  serai compose exec -f $app.yaml -T $app-db touch /data/$app
done
echo "result: the blog has the files of $(serai compose exec -f blog.yaml -T blog-db ls /data | xargs)"

# Without builds and mounted files, which the first release with Compose could not push.
x-service: &service
  image: empty:1
  init: true
  environment: { PASSWORD: blog-canary }
services:
  db:
    <<: *service
    restart: always
    command: [sh, -c, "echo $$PASSWORD >/data/password; exec busybox httpd -f -p 8010 -h /data"]
    ports: ["8010:8010"]
    volumes: ["data:/data"]
  worker:
    <<: *service
    command: [sh, -c, "echo $$PASSWORD >/tmp/password; exec busybox httpd -f -p 8011 -h /tmp"]
    ports: ["8011:8011"]
volumes: { data: {} }

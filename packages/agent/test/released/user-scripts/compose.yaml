# The project that each script finds in its working directory, `shop`.
services:
  web:
    image: busybox:1
    init: true
    restart: unless-stopped
    command: sh -c 'echo "$$VERSION" >/tmp/index.html; echo "started $$VERSION"; exec busybox httpd -f -p 8000 -h /tmp'
    environment:
      VERSION: ${VERSION:-1}
    labels:
      traefik.enable: "true"
      traefik.http.routers.web.rule: Host(`${SITE}`)
      traefik.http.services.web.loadbalancer.server.port: "8000"

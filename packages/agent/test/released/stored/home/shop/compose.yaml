# Each service serves its whole file system, and its PASSWORD as /tmp/password.
x-service: &service
  build: .
  init: true
  restart: always
  deploy: { update_config: { monitor: 1s } }
services:
  db:
    <<: *service
    environment: { PASSWORD: "${PASSWORD:?}" }
    ports: ["${PORTS:-802}0:80"]
    volumes: ["data:/data"]
    healthcheck: { test: cat /tmp/password, interval: 2s }
  web:
    <<: *service
    environment: { PASSWORD: "${WEB_PASSWORD:-web-canary}" }
    ports: ["${PORTS:-802}1:80"]
    volumes: ["./site:/site", "./note:/note:ro"]
    secrets: [token, keystore]
    mem_limit: 200m
    depends_on: [db]
volumes: { data: {} }
secrets:
  token: { file: token }
  keystore: { file: keystore }

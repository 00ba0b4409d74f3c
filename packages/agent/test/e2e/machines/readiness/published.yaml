# Each release stops the old instance first.
services:
  web:
    build: .
    restart: always
    environment: [RELEASE]
    ports: ["8000:8000"]
    healthcheck: { start_period: "${START_PERIOD:-2m}" }
    deploy: { update_config: { order: stop-first } }

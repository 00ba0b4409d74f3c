# A published port makes each release stop the old instance first.
services:
  web:
    build: .
    restart: always
    environment: [RELEASE]
    ports: ["8000:8000"]
    healthcheck: { start_period: "${START_PERIOD:-2m}" }

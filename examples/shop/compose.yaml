x-app: &app
  build: .
  environment: { PGHOST: db, PGUSER: postgres, PGPASSWORD: "${DB_PASSWORD:?}" }

services:
  web:
    <<: *app
    restart: always
    depends_on: { migrate: { condition: service_completed_successfully }, redis: { condition: service_started } }
    healthcheck: { test: "wget -qO- http://127.0.0.1:8000", interval: 2s }
    labels:
      traefik.enable: "true"
      traefik.http.routers.web.rule: Host(`${DOMAIN:?}`)
      traefik.http.services.web.loadbalancer.server.port: "8000"
  worker:
    <<: *app
    command: python3 /app/shop.py worker
    restart: always
    depends_on: { migrate: { condition: service_completed_successfully }, redis: { condition: service_started } }
  migrate:
    <<: *app
    command: psql -v ON_ERROR_STOP=1 --single-transaction -f /app/schema.sql
    depends_on: { db: { condition: service_healthy } }
  db:
    image: postgres:17
    restart: always
    environment: { POSTGRES_PASSWORD: "${DB_PASSWORD:?}" }
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 2s, start_period: 1m }
  redis:
    image: redis:7
    restart: always
    volumes: ["queue:/data"]

volumes: { data: { x-serai-backup: postgres }, queue: {} }

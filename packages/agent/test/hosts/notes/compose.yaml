# A site that stores notes in PostgreSQL. The health checks are generous, because the CPU is emulated.
name: notes
services:
  web:
    build: { context: ., args: { VERSION: "${VERSION}" } }
    restart: unless-stopped
    init: true
    mem_limit: 64m
    environment: &client { PGHOST: db, PGPASSWORD: "${DB_PASSWORD}" }
    depends_on: { migrate: { condition: service_completed_successfully } }
    healthcheck: { test: "wget -qO- 127.0.0.1:8080/version", timeout: 1m, start_period: 5m }
    ports: ["8080:8080"]
    labels:
      traefik.enable: "true"
      traefik.http.routers.notes.rule: Host(`notes.example.com`)
      traefik.http.services.notes.loadbalancer.server.port: "8080"
  migrate:
    image: notes-base:1
    command: [psql, -c, "CREATE TABLE IF NOT EXISTS notes (id int PRIMARY KEY)"]
    environment: *client
    depends_on: { db: { condition: service_healthy } }
  db:
    image: notes-base:1
    restart: unless-stopped
    command: [sh, /start-db.sh]
    stop_signal: SIGINT
    stop_grace_period: 1m
    environment: { PGDATA: /data/postgres, PASSWORD: "${DB_PASSWORD}" }
    volumes: [data:/data, ./start-db.sh:/start-db.sh:ro]
    healthcheck: { test: pg_isready -h 127.0.0.1 -t 60, timeout: 1m, start_period: 5m }
volumes:
  data:
    x-serai-backup: { mode: freeze, max_pause: 5m }

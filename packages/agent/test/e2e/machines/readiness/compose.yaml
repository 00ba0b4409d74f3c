services:
  nginx:
    image: nginx:1
    command: nginx -e stderr -c /etc/nginx.conf
    restart: always
    environment: [RELEASE]
    volumes: ["./nginx.conf:/etc/nginx.conf:ro"]
    depends_on: { web: { condition: service_healthy } }
    healthcheck: { test: "wget -qO- http://127.0.0.1:8080", interval: 2s }
    labels:
      traefik.enable: "true"
      traefik.http.routers.shop.rule: Host(`shop.example.com`)
      traefik.http.services.shop.loadbalancer.server.port: "8080"
  # Its health check is the image's.
  web:
    build: .
    restart: always
    deploy: { replicas: 2 }
    environment: { RELEASE: "${RELEASE}", PGHOST: db, PGUSER: postgres, PGPASSWORD: example }
    depends_on: { db: { condition: service_healthy } }
  db:
    image: postgres:17
    restart: always
    environment: { POSTGRES_PASSWORD: example }
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 2s, start_period: 2m }

volumes: { data: {} }

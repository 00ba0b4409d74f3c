# Put this beside the shop's compose.yaml to use the replicated database.
services:
  db: !reset null
  web: { environment: &role { PGUSER: "${DB_USER:-postgres}", PGDATABASE: "${DB_NAME:-postgres}" } }
  worker: { environment: *role }
  migrate: { environment: *role, depends_on: !reset null }
  # Without a volume, the queue can start on any machine.
  redis: { volumes: !reset [], tmpfs: [/data] }

networks:
  default: { external: true, name: default }

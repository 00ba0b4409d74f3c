# Put this beside the shop's compose.yaml to use the replicated database.
services:
  db: !reset null
  migrate: { depends_on: !reset null }
  # Without a volume, the queue can start on any machine.
  redis: { volumes: !reset [], tmpfs: [/data] }

networks:
  default: { external: true, name: default }

name: ledger
services:
  writer0:
    build: .
    restart: always
    tmpfs: [/var/lib/postgresql/data]
    environment: { DATABASE_URL: "postgres://ledger:ledger@db/ledger" }
    deploy: { placement: { constraints: ["node.hostname == ${NODE0:?}"] } }
  writer1:
    build: .
    restart: always
    tmpfs: [/var/lib/postgresql/data]
    environment: { DATABASE_URL: "postgres://ledger:ledger@db/ledger" }
    deploy: { placement: { constraints: ["node.hostname == ${NODE1:?}"] } }
networks:
  default: { external: true, name: default }

# The job adds each member's name, addresses and passwords.
# The scope is the group's name, so that a restore resets Patroni's keys.
scope: postgres

restapi:
  listen: 0.0.0.0:8008

# Read when the database is created or restored. For a running one, also use "patronictl edit-config".
bootstrap:
  initdb: [data-checksums, encoding: UTF8]
  # In quorum mode, Patroni 4.1 lets a new database commit alone until its first standby has connected.
  post_bootstrap: >-
    sh -ec "cd /var/lib/postgresql/data/patroni;
    echo \"synchronous_standby_names = '*'\" >> postgresql.base.conf; pg_ctl reload -D ."
  dcs:
    # A standby takes over this many seconds after the primary's last sign of life.
    ttl: 20
    loop_wait: 2
    retry_timeout: 9
    # Without the catalog, a primary that still reaches all members keeps serving.
    failsafe_mode: true
    # A commit waits until either standby has it on disk, however long that takes.
    synchronous_mode: quorum
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      remove_data_directory_on_rewind_failure: true
      parameters:
        # Keeps vacuuming from canceling a backup on a standby.
        hot_standby_feedback: "on"
        wal_keep_size: 1GB
        wal_retrieve_retry_interval: 1s

postgresql:
  listen: 0.0.0.0:5432
  data_dir: /var/lib/postgresql/data/patroni
  # Patroni watches and promotes its own member without a password.
  use_unix_socket: true
  # Add PostgreSQL's settings here, and run deploy.sh. They are part of the image, so a restore keeps them.
  parameters:
    unix_socket_directories: /var/run/postgresql
  pgpass: /tmp/pgpass
  basebackup: { checkpoint: fast }
  pg_hba:
    - local all all peer
    - host all all all scram-sha-256
    - host replication replicator all scram-sha-256
  authentication:
    superuser: { username: postgres }
    replication: { username: replicator }

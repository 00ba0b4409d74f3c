# PostgreSQL on three machines, with automatic failover by Patroni. Start it with deploy.sh.

variable "memory" {
  description = "Memory of each member, in MiB"
  default     = 1024
}

job "postgres" {
  group "postgres" {
    count = 3

    constraint {
      distinct_hosts = true
    }

    network {
      mode = "cluster"
    }

    volume "data" {
      type       = "host"
      source     = "postgres"
      create     = true
      per_alloc  = true
      replicated = true
    }

    # A new member copies the whole database before it is healthy.
    update {
      healthy_deadline  = "1h"
      progress_deadline = "2h"
    }

    # Applications connect to this name.
    service {
      name = "db"
      port = "5432"
      role = "primary"

      check {
        type     = "http"
        port     = "8008"
        path     = "/primary"
        interval = "1s"
        timeout  = "3s"
      }
    }

    # The members: postgres-0, postgres-1 and postgres-2. A standby is healthy while it keeps up with the primary.
    service {
      name = "postgres"
      port = "5432"

      check {
        type     = "http"
        port     = "8008"
        path     = "/readiness?lag=64MB"
        interval = "2s"
        timeout  = "3s"
      }
    }

    task "patroni" {
      driver       = "docker"
      kill_timeout = "30s"

      config {
        image = "serai.invalid/patroni"
      }

      # Patroni elects the primary with a lock on one of this job's own keys.
      consul {}

      env {
        PATRONI_CONSUL_HOST                = "${CONSUL_HTTP_ADDR}"
        PATRONI_CONSUL_TOKEN               = "${CONSUL_HTTP_TOKEN}"
        PATRONI_NAMESPACE                  = "serai/jobs/${NOMAD_NAMESPACE}/${NOMAD_JOB_ID}"
        PATRONI_NAME                       = "postgres-${NOMAD_ALLOC_INDEX}"
        PATRONI_POSTGRESQL_CONNECT_ADDRESS = "postgres-${NOMAD_ALLOC_INDEX}:5432"
        PATRONI_RESTAPI_CONNECT_ADDRESS    = "postgres-${NOMAD_ALLOC_INDEX}:8008"
        PATRONI_RESTAPI_USERNAME           = "patroni"
      }

      # By default, a changed password would restart all members at once.
      template {
        destination          = "secrets/env"
        env                  = true
        change_mode          = "noop"
        error_on_missing_key = true
        data                 = <<-EOT
          {{ with nomadVar "nomad/jobs/postgres" }}
          PATRONI_SUPERUSER_PASSWORD={{ .password.Value | toJSON }}
          PATRONI_REPLICATION_PASSWORD={{ .replication.Value | toJSON }}
          PATRONI_RESTAPI_PASSWORD={{ .api.Value | toJSON }}
          {{ end }}
        EOT
      }

      # With these, load-dump keeps the apps' current passwords in a restore.
      template {
        destination = "secrets/items"
        change_mode = "noop"
        data        = <<-EOT
          {{ with nomadVar "nomad/jobs/postgres" }}{{ range .Tuples }}
          {{ .K }} {{ .V }}
          {{ end }}{{ end }}
        EOT
      }

      volume_mount {
        volume      = "data"
        destination = "/var/lib/postgresql/data"
      }

      # Beside these commands, the recipe only reads the facts that a rehearsal compares.
      backup {
        recipe          = "postgres"
        dump_command    = ["pg_dumpall"]
        restore_command = ["load-dump"]
      }

      resources {
        cpu    = 500
        memory = var.memory
      }
    }
  }
}

# HTTP, TCP and script health checks. A deployment waits for the HTTP and script checks
# to pass, and the task is restarted if the script fails three times in a row.
#   ./serai job run examples/jobs/checks.nomad.hcl
#   ./serai service info shop
#   ./serai alloc checks <allocation>

variable "driver" {
  description = "exec runs the task in a container of its own, raw_exec as the agent's user"
  default     = "exec"
}

job "shop" {
  group "shop" {
    network {
      port "http" {}
    }

    # Lets callers notice the deregistration before the task gets its kill signal.
    shutdown_delay = "1s"

    service {
      name        = "shop"
      port        = "http"
      provider    = "nomad"
      tags        = ["live"]
      canary_tags = ["canary"]
      task        = "server"

      check {
        name     = "page"
        type     = "http"
        path     = "/health"
        interval = "1s"
        timeout  = "2s"

        header {
          Accept = ["text/plain"]
        }
      }

      check {
        name     = "port"
        type     = "tcp"
        interval = "1s"
        timeout  = "2s"
        # Shown, but no deployment waits for it.
        on_update = "ignore"
      }

      # Runs inside the task. Exit code 0 is passing, 1 is a warning, and any other is critical.
      check {
        name     = "stock"
        type     = "script"
        command  = "/bin/sh"
        args     = ["-c", "test -e \"$NOMAD_TASK_DIR/stock\" || exit 2; echo in stock"]
        interval = "1s"
        timeout  = "2s"

        check_restart {
          limit = 3
          grace = "2s"
        }
      }
    }

    update {
      min_healthy_time = "2s"
      healthy_deadline = "1m"
    }

    restart {
      attempts = 3
      interval = "5m"
      delay    = "1s"
      mode     = "fail"
    }

    task "server" {
      driver       = var.driver
      kill_timeout = "5s"

      env {
        PORT = "${NOMAD_PORT_http}"
      }

      config {
        command = "/bin/sh"
        args = ["-c", <<-EOF
          cd "$NOMAD_TASK_DIR" || exit 1
          touch stock
          echo "all well" > health
          if command -v node > /dev/null; then
            exec node -e 'require("http").createServer((q, r) => r.end("all well\n")).listen(process.env.PORT)'
          elif command -v python3 > /dev/null; then
            exec python3 -m http.server "$PORT"
          elif command -v busybox > /dev/null; then
            exec busybox httpd -f -p "$PORT"
          fi
          echo "no program here that can serve a page: need node, python3 or busybox"
          exit 1
          EOF
        ]
      }

      resources {
        cpu    = 100
        memory = 64
      }
    }
  }
}

# Two tasks that open no port. Their check passes until the file local/sick exists. The service provider defaults to consul.
job "web" {
  group "web" {
    count = 2

    network {
      port "http" {}
    }

    task "server" {
      driver = "raw_exec"

      config {
        command = "/bin/sleep"
        args    = ["infinity"]
      }

      service {
        name = "web"
        port = "http"

        check {
          type     = "script"
          command  = "/bin/sh"
          args     = ["-c", "test ! -e ${NOMAD_TASK_DIR}/sick || exit 2"]
          interval = "1s"
          timeout  = "5s"
        }
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}

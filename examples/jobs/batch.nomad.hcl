# A batch job with a prestart task, a main task and a poststop task. The main
# task fails on its first attempt and is restarted on the same node.

variable "driver" {
  description = "exec runs the task in a container of its own, raw_exec as the agent's user"
  default     = "exec"
}

job "report" {
  type = "batch"

  group "report" {
    reschedule {
      attempts = 1
      interval = "1h"
      delay    = "5s"
    }

    restart {
      attempts = 2
      delay    = "2s"
      interval = "10m"
      mode     = "fail"
    }

    task "prepare" {
      driver = var.driver

      lifecycle {
        hook = "prestart"
      }

      config {
        command = "/bin/sh"
        args    = ["-c", "seq 1 10 > $NOMAD_ALLOC_DIR/data/numbers && echo prepared"]
      }
    }

    task "sum" {
      driver = var.driver

      config {
        command = "/bin/sh"
        args = ["-c", <<-EOF
          if [ ! -e "$NOMAD_TASK_DIR/tried" ]; then
            touch "$NOMAD_TASK_DIR/tried"
            echo "first try fails" >&2
            exit 1
          fi
          total=0
          while read -r n; do total=$((total + n)); done < "$NOMAD_ALLOC_DIR/data/numbers"
          echo "the sum is $total"
          EOF
        ]
      }
    }

    task "clean" {
      driver = var.driver

      lifecycle {
        hook = "poststop"
      }

      config {
        command = "/bin/sh"
        args    = ["-c", "rm -f $NOMAD_ALLOC_DIR/data/numbers && echo cleaned"]
      }
    }
  }
}

# One allocation on every node that meets the constraint, including nodes that join later.

variable "driver" {
  description = "exec runs the task in a container of its own, raw_exec as the agent's user"
  default     = "exec"
}

job "watcher" {
  type     = "system"
  priority = 60

  constraint {
    attribute = "${attr.kernel.name}"
    operator  = "set_contains_any"
    value     = "linux,darwin"
  }

  group "watcher" {
    task "load" {
      driver = var.driver

      config {
        command = "/bin/sh"
        args    = ["-c", "while true; do uptime; sleep 10; done"]
      }

      logs {
        max_files     = 2
        max_file_size = 5
      }

      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
}

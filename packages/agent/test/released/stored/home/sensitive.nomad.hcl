# Serves the value of a sensitive variable.
variable "password" {
  type      = string
  sensitive = true
}

job "sensitive" {
  update { min_healthy_time = "1s" }

  task "page" {
    driver = "raw_exec"
    env { PASSWORD = var.password }
    config {
      command = "/bin/sh"
      args    = ["-c", "cd $NOMAD_TASK_DIR; echo $PASSWORD >index.html; exec /bin/busybox httpd -f -p 8004"]
    }
    resources {
      cpu    = 10
      memory = 32
    }
  }
}

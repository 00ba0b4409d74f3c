# Runs every minute, and also at 09:00:30 Berlin time on weekdays. Each launch is a
# child job, "cron/periodic-<unix time>". A launch is skipped while the previous
# one is still running.

variable "driver" {
  description = "exec runs the task in a container of its own, raw_exec as the agent's user"
  default     = "exec"
}

job "cron" {
  type = "batch"

  periodic {
    crons            = ["* * * * *", "30 0 9 * * MON-FRI *"]
    time_zone        = "Europe/Berlin"
    prohibit_overlap = true
  }

  group "clock" {
    task "tell" {
      driver = var.driver

      config {
        command = "/bin/sh"
        args    = ["-c", "echo it is $(date), says $NOMAD_JOB_ID of $NOMAD_JOB_PARENT_ID"]
      }
    }
  }
}

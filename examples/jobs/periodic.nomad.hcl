# Runs every minute, and once more at nine on working days in
# Berlin. Each launch is a job of its own, "cron/periodic-<unix time>". While
# one still runs, the next one is skipped.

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

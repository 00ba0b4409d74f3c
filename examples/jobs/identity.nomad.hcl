# A task with two workload identities. It only checks that it has its token, with which it could read this variable
# through the API:
#
#   serai var put nomad/jobs/teller greeting=hello
#
# Without a policy, a task may read nomad/jobs, nomad/jobs/<job>, nomad/jobs/<job>/<group> and nomad/jobs/<job>/<group>/<task>.

variable "driver" {
  description = "exec runs the task in a container of its own, raw_exec as the agent's user"
  default     = "exec"
}

job "teller" {
  type = "batch"

  group "main" {
    task "read" {
      driver = var.driver

      config {
        command = "/bin/sh"
        args    = ["-c", "test -s $NOMAD_SECRETS_DIR/nomad_token && echo I am $NOMAD_JOB_NAME"]
      }

      # NOMAD_TOKEN, and the file secrets/nomad_token.
      identity {
        env  = true
        file = true
      }

      # For an external service, which verifies it with the keys at /.well-known/jwks.json. The file secrets/nomad_bank.jwt
      # is renewed before it expires.
      identity {
        name = "bank"
        aud  = ["bank.example.com"]
        file = true
        ttl  = "1h"
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}

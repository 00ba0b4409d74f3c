# A batch job that runs when it is dispatched, each time with its own metadata and payload:
#
#   echo "a text of some words" | serai job dispatch -meta title=poem count-words -

variable "driver" {
  description = "exec runs the task in a container of its own, raw_exec as the agent's user"
  default     = "exec"
}

job "count-words" {
  type = "batch"

  parameterized {
    payload       = "required"
    meta_required = ["title"]
    meta_optional = ["option"]
  }

  meta {
    option = "-w"
  }

  group "count" {
    task "count" {
      driver = var.driver

      dispatch_payload {
        file = "text"
      }

      config {
        command = "/bin/sh"
        args    = ["-c", "echo \"$NOMAD_META_TITLE: $(wc $NOMAD_META_OPTION < local/text)\""]
      }
    }
  }
}

#!/bin/bash -e
# Plans a job file, and submits it only if nobody has changed the job since.
cat >api.nomad.hcl <<'E'
variable "version" {}
job "api" {
  update { min_healthy_time = "1s" }
  task "api" {
    driver = "docker"
    env { VERSION = var.version }
    config {
      image = "busybox:1"
      init  = true
      args  = ["sleep", "9999"]
    }
  }
}
E
serai job run -var version=1 api.nomad.hcl

serai job plan -var version=2 api.nomad.hcl >plan.txt || echo "result: the plan exits with $?"
index=$(awk '/^Job Modify Index:/ { print $NF }' plan.txt)
serai job run -check-index "$index" -var version=2 api.nomad.hcl
serai job run -check-index "$index" -var version=3 api.nomad.hcl || echo "result: a stale plan exits with $?"
echo "result: $(serai alloc exec -job api env | grep ^VERSION=)"

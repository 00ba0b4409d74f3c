# A deployer's task on every node, which renders a variable.
job "probe" {
  type = "system"

  task "probe" {
    driver = "exec"
    config {
      command = "/bin/busybox"
      args    = ["sleep", "9999"]
    }
    template {
      destination = "local/key"
      data        = "{{ with nomadVar \"nomad/jobs/probe\" }}{{ .key }}{{ end }}\n"
    }
    resources {
      cpu    = 10
      memory = 32
    }
  }
}

# What a team may use. Its jobs go to the pool "gpu" when they name none.
# The host network is denied, so a group with exec tasks needs network { mode = "bridge" }.
#   serai namespace apply examples/namespaces/team.hcl
name        = "machine-learning"
description = "Training and serving of models"

meta {
  contact = "ml@example.com"
}

capabilities {
  enabled_task_drivers   = ["exec", "docker"]
  disabled_network_modes = ["host"]
}

node_pool_config {
  default = "gpu"
  allowed = ["gpu", "default"]
}

# Machines with a graphics card: only jobs in the pool "gpu" or the built-in pool "all" run there.
#   serai node pool apply examples/node-pools/gpu.nomad.hcl
# A machine joins with node_pool = "gpu" in the client block of its configuration.
node_pool "gpu" {
  description = "Machines with a graphics card"

  meta {
    owner = "machine-learning"
  }

  scheduler_config {
    scheduler_algorithm = "spread"
  }
}

# What the shop's Git source may do, and so whoever can push to its branch.
namespace "default" {
  capabilities = ["submit-job", "read-job", "read-fs", "host-volume-read", "host-volume-create"]

  variables {
    path "nomad/jobs/shop" {
      capabilities = ["read"]
    }
  }
}

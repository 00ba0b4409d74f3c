# A secured server and client on one machine. It opens the cluster that "serai up" created in /var/lib/serai,
# or creates one. If you passed -region, -datacenter, -name, -bind, ports, -node-pool or -no-client to "serai up",
# set them here too (the last two are node_pool and enabled in the client block).
#
#   sudo ./serai agent -config examples/agent/single.hcl
#   sudo ./serai context create -config examples/agent/single.hcl    # once, for a new cluster

region     = "global"
datacenter = "dc1"
data_dir   = "/var/lib/serai"

server {
  enabled          = true
  bootstrap_expect = 1
}

client {
  enabled = true

  # Resources that the machine itself needs.
  reserved {
    cpu            = 500
    memory         = 512
    reserved_ports = "22,4646-4649"
  }
}

# raw_exec runs tasks as the agent's user, without isolation. "serai up" enables it; do so here only if your jobs use it.
plugin "raw_exec" {
  config {
    enabled = false
  }
}

# Mutual TLS for the HTTP API and RPC, with certificates from the cluster's own CA.
tls {
  auto = true
}

acl {
  enabled = true
}

audit {
  enabled = true

  sink "file" {
    rotate_bytes     = 52428800
    rotate_max_files = 11
  }
}

# The web UI for browsers, which have no client certificate: "serai ui -authenticate".
ui {
  address = "127.0.0.1:4649"
}

# Consul's HTTP API (8500, 8501) and DNS (8600), on loopback. Remove this block if Consul runs on this machine.
catalog {
  enabled = true

  acl {
    enable_token_persistence = true
  }
}

telemetry {
  prometheus_metrics         = true
  publish_allocation_metrics = true
  publish_node_metrics       = true
}

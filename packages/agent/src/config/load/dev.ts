// SPDX-License-Identifier: MPL-2.0
// The defaults of development mode.

/** The HCL configuration that `-dev` applies before files and flags. */
export const devConfig = `
bind_addr            = "127.0.0.1"
log_level            = "DEBUG"
enable_debug         = true
disable_update_check = true

server {
  enabled          = true
  bootstrap_expect = 1
}

client {
  enabled                  = true
  gc_interval              = "10m"
  gc_disk_usage_threshold  = 99
  gc_inode_usage_threshold = 99
}

telemetry {
  prometheus_metrics         = true
  publish_allocation_metrics = true
  publish_node_metrics       = true
}

plugin "raw_exec" {
  config {
    enabled = true
  }
}

plugin "docker" {
  config {
    volumes {
      enabled = true
    }
  }
}
`;

/** The configuration that `-dev-consul` and `-dev-vault` add to that of `-dev`, by flag. */
export const devIntegrations: Readonly<Record<string, string>> = {
  'dev-consul': `
consul {
  service_identity {
    aud = ["consul.io"]
    ttl = "1h"
  }
  task_identity {
    aud = ["consul.io"]
    ttl = "1h"
  }
}
`,
  'dev-vault': `
vault {
  enabled = true
  address = "http://127.0.0.1:8200"
  default_identity {
    aud = ["vault.io"]
    ttl = "1h"
  }
}
`,
};

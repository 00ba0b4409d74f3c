# A deployer's site: the ingress reaches "front" over the mesh, and that calls "api", which renders a secret.
variable "release" {}

job "site" {
  update { min_healthy_time = "1s" }

  group "api" {
    network { mode = "bridge" }
    service {
      name = "api"
      port = "9001"
      meta { mesh_allow = "front" }
      connect {
        sidecar_service {}
      }
    }
    task "api" {
      driver = "exec"
      config {
        command = "/bin/busybox"
        args    = ["httpd", "-f", "-p", "127.0.0.1:9001", "-h", "/secrets"]
      }
      consul {}
      template {
        destination = "secrets/index.html"
        data        = "{{ with nomadVar \"nomad/jobs/site\" }}{{ .key }}{{ end }}"
      }
      template {
        destination = "local/catalog"
        data        = "address={{ env \"CONSUL_HTTP_ADDR\" }}"
      }
    }
  }

  group "front" {
    network { mode = "bridge" }
    update { surge = 1 }
    service {
      name = "front"
      port = "8080"
      tags = ["ingress.host=site.example.com"]
      connect {
        sidecar_service {
          proxy {
            upstreams {
              destination_name = "api"
              local_bind_port  = 9001
            }
          }
        }
      }
      check {
        expose   = true
        type     = "http"
        path     = "/health"
        interval = "2s"
        timeout  = "30s"
      }
    }
    task "front" {
      driver = "exec"
      config {
        command = "/bin/busybox"
        args    = ["httpd", "-f", "-p", "127.0.0.1:8080", "-h", "/local"]
      }
      template {
        destination = "local/health"
        data        = "ok"
      }
      template {
        destination = "local/cgi-bin/index.cgi"
        perms       = "755"
        data        = <<-EOT
          #!/bin/sh
          head -c 5 >/dev/null
          printf '\r\nsite ${var.release} %s' "$(busybox wget -qO- http://127.0.0.1:9001 2>&1)"
        EOT
      }
    }
  }
}

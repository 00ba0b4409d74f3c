# A task of each driver. They serve a volume and a secret, their allocation's directory, and their environment.
job "site" {
  update { min_healthy_time = "1s" }

  group "files" {
    network {
      port "http" { static = 8001 }
    }
    volume "data" {
      type   = "host"
      source = "kept"
    }
    service {
      name = "files"
      port = "http"
    }
    task "files" {
      driver = "exec"
      volume_mount {
        volume      = "data"
        destination = "/local/data"
      }
      template {
        destination = "local/secret"
        data        = "{{ with nomadVar \"nomad/jobs/site\" }}{{ .password }}{{ end }}"
      }
      config {
        command = "/bin/busybox"
        args    = ["httpd", "-f", "-p", "8001", "-h", "/local"]
      }
      resources {
        cpu    = 10
        memory = 32
      }
    }
  }

  group "others" {
    network {
      port "starts" { static = 8002 }
      port "container" { static = 8003 }
    }
    task "starts" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "cd $NOMAD_ALLOC_DIR/data; echo start >>index.html; exec /bin/busybox httpd -f -p 8002"]
      }
      resources {
        cpu    = 10
        memory = 32
      }
    }
    task "container" {
      driver = "docker"
      config {
        image = "empty:1"
        init  = true
        ports = ["container"]
        args  = ["sh", "-c", "echo container-canary >/tmp/index.html; exec busybox httpd -f -p 8003 -h /tmp"]
      }
      resources {
        cpu    = 10
        memory = 32
      }
    }
  }
}

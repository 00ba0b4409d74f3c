job "redis" {
  update { min_healthy_time = "1s" }

  group "redis" {
    count = 3
    network { mode = "cluster" }

    volume "data" {
      type       = "host"
      source     = "redis"
      create     = true
      per_alloc  = true
      replicated = true
    }

    task "redis" {
      driver = "exec"
      consul {}

      config {
        command = "/bin/sh"
        args    = ["/local/start.sh"]
      }

      # The first member to create the key is the master. The others ask its Sentinel.
      template {
        destination = "local/start.sh"
        data        = <<-EOT
          key="$CONSUL_HTTP_ADDR/v1/kv/serai/jobs/$NOMAD_NAMESPACE/redis/$NOMAD_GROUP_NAME/founded?cas=0"
          if [ "$(curl -sSX PUT -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" "$key")" = true ]; then
            master=$(hostname -I | cut -d' ' -f1)
          else
            until master=$(redis-cli -h cache -p 26379 sentinel get-master-addr-by-name cache | grep -F .); do sleep 1; done
            follow="--replicaof $master 6379"
          fi
          printf 'sentinel %s\n' "monitor cache $master 6379 2" 'down-after-milliseconds cache 5000' \
            'failover-timeout cache 10000' >/tmp/sentinel.conf
          redis-server /tmp/sentinel.conf --sentinel &
          exec redis-server --dir /data --appendonly yes --appendfsync always --protected-mode no \
            --repl-diskless-sync-delay 0 --enable-debug-command yes $follow
        EOT
      }

      volume_mount {
        volume      = "data"
        destination = "/data"
      }

      service {
        name = "cache"
        port = "6379"
        role = "primary"
        check {
          type     = "script"
          command  = "/bin/sh"
          args     = ["-c", "redis-cli info | grep -q role:master || exit 2"]
          interval = "1s"
          timeout  = "5s"
        }
      }

      service {
        name = "redis"
        port = "6379"
        check {
          type     = "script"
          command  = "/bin/sh"
          args     = ["-c", "redis-cli info | grep -qE 'role:master|master_link_status:up' || exit 2"]
          interval = "1s"
          timeout  = "5s"
        }
      }
    }
  }

  group "app" {
    network { mode = "cluster" }

    task "app" {
      driver = "exec"
      config {
        command = "/bin/sleep"
        args    = ["3600"]
      }
    }
  }
}

# Scrapes a Serai cluster and loads the alerts in security.rules.yml. List every agent in targets.
# Check it with: promtool check config prometheus.yml
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - security.rules.yml

scrape_configs:
  - job_name: serai
    metrics_path: /v1/metrics
    params:
      format: [prometheus]
    static_configs:
      - targets: ["127.0.0.1:4646"]
    # With ACLs: a token whose policy has agent { policy = "read" }.
    # authorization:
    #   credentials_file: /etc/prometheus/serai.token
    # After "serai up": scrape the web UI's port, 4649, with scheme https and only ca_file (docs/guides/operating.md).
    # With your own CA: scheme https, and the files of "serai tls cert create -cli".
    # scheme: https
    # tls_config:
    #   ca_file: /etc/prometheus/serai-ca.pem
    #   cert_file: /etc/prometheus/serai-cli.pem
    #   key_file: /etc/prometheus/serai-cli-key.pem
    #   server_name: server.global.nomad

# Scrapes three members that run as `tenure serve --http=:7480`, and a service that uses Tenure.
# The rules and the dashboard take each job for one cluster.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: tenure
    # For members with certificates. With a secret, /metrics is plain HTTP.
    # scheme: https
    # tls_config: {ca_file: ca.pem, cert_file: prometheus.pem, key_file: prometheus.key}
    static_configs:
      - targets: ["10.0.0.1:7480", "10.0.0.2:7480", "10.0.0.3:7480"]

  - job_name: orders
    static_configs:
      - targets: ["10.0.1.1:9100"]

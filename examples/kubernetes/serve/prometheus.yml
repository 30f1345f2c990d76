# Scrapes the members of the namespace `shop`.
# The targets are names, so a member counts as down while its pod is gone.
scrape_configs:
  - job_name: tenure
    scrape_interval: 10s
    # With the component `rules`, mount the client certificate `monitor` at /etc/tenure, and add:
    #scheme: https
    #tls_config: {ca_file: /etc/tenure/ca.crt, cert_file: /etc/tenure/tls.crt, key_file: /etc/tenure/tls.key}
    static_configs:
      - targets:
          - tenure-0.tenure.shop.svc.cluster.local:7480
          - tenure-1.tenure.shop.svc.cluster.local:7480
          - tenure-2.tenure.shop.svc.cluster.local:7480

# The service of examples/replica.cc with any number of replicas, of which three vote. README.md has the steps.
name: shop

services:
  # Compose resolves a service's name to all its containers.
  shop-peers:
    image: registry.example.com/tenure:1  # from examples/kubernetes/Containerfile
    command: [replica]
    scale: 3
    environment:
      TENURE_CLUSTER: dns://shop-peers:7400
      TENURE_SECRET_FILE: /etc/shop/tenure.secret
    secrets:
      - {source: tenure, target: /etc/shop/tenure.secret}
    restart: unless-stopped
    stop_grace_period: 40s
    healthcheck:
      test: [CMD, tenure, status, --probe]
      interval: 5s
      timeout: 10s
      start_period: 2m

secrets:
  tenure:
    file: ./tenure.secret

# The service of examples/replica.cc: three replicas with members, and any number without.
# README.md has the steps.
name: shop

x-settings: &settings
  TENURE_CLUSTER: n1=n1:7400,n2=n2:7400,n3=n3:7400
  TENURE_DATA: /var/lib/tenure/data
  TENURE_SECRET_FILE: /etc/shop/tenure.secret

x-replica: &replica
  image: registry.example.com/tenure:1  # from examples/kubernetes/Containerfile
  command: [replica]
  environment: *settings
  secrets:
    - {source: tenure, target: /etc/shop/tenure.secret}
  restart: unless-stopped
  stop_grace_period: 40s

x-member: &member
  <<: *replica
  healthcheck:
    test: [CMD, tenure, status, --probe]
    interval: 5s
    timeout: 10s
    start_period: 2m

# Each member is a service, because the copies of one service would share a named volume.
services:
  n1:
    <<: *member
    hostname: n1
    volumes: [n1:/var/lib/tenure]
  n2:
    <<: *member
    hostname: n2
    volumes: [n2:/var/lib/tenure]
  n3:
    <<: *member
    hostname: n3
    volumes: [n3:/var/lib/tenure]
  # These replicas have random host names, so they are clients.
  more:
    <<: *replica
    scale: 1

secrets:
  tenure:
    file: ./tenure.secret

volumes:
  n1:
  n2:
  n3:

# Three cairn nodes for development, without TLS and reachable only from this machine: `docker compose up`.
# Kafka clients use localhost:9092, and the web console and the cairn command use localhost:8400.
name: cairn

x-node: &node
  build:
    context: .
    dockerfile: packaging/Containerfile
  # A node closes every partition before it exits.
  stop_grace_period: 90s

x-settings: &settings
  CAIRN_INSECURE: "true"
  CAIRN_BOOTSTRAP_EXPECT: "3"
  CAIRN_START_JOIN_ADDRS: cairn-1:8401,cairn-2:8401,cairn-3:8401
  # The host cannot reach the containers by name, so its Kafka clients use the gateway.
  CAIRN_KAFKA_GATEWAY_ADDR: 0.0.0.0:9092

services:
  cairn-1:
    <<: *node
    environment:
      <<: *settings
      CAIRN_NODE_NAME: cairn-1
      CAIRN_ADVERTISE_ADDR: cairn-1:8400
      CAIRN_KAFKA_GATEWAY_ADVERTISE_ADDR: 127.0.0.1:9092
    ports: ["127.0.0.1:8400:8400", "127.0.0.1:9092:9092"]
    volumes: ["cairn-1:/var/lib/cairn"]
  cairn-2:
    <<: *node
    environment:
      <<: *settings
      CAIRN_NODE_NAME: cairn-2
      CAIRN_ADVERTISE_ADDR: cairn-2:8400
      CAIRN_KAFKA_GATEWAY_ADVERTISE_ADDR: 127.0.0.1:9093
    ports: ["127.0.0.1:8410:8400", "127.0.0.1:9093:9092"]
    volumes: ["cairn-2:/var/lib/cairn"]
  cairn-3:
    <<: *node
    environment:
      <<: *settings
      CAIRN_NODE_NAME: cairn-3
      CAIRN_ADVERTISE_ADDR: cairn-3:8400
      CAIRN_KAFKA_GATEWAY_ADVERTISE_ADDR: 127.0.0.1:9094
    ports: ["127.0.0.1:8420:8400", "127.0.0.1:9094:9092"]
    volumes: ["cairn-3:/var/lib/cairn"]

volumes:
  cairn-1:
  cairn-2:
  cairn-3:

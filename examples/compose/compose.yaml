# Three brokers with Prometheus and Grafana, for development. There is no authentication, so all ports are
# published only on this machine. docs/how-to/integration-tests.md explains how to use this file.
name: dohle

x-broker: &broker
  image: ${DOHLE_IMAGE:-localhost/dohle-kafka:0.1.0}
  healthcheck:
    test: [CMD, wget, -q, -O, /dev/null, "http://127.0.0.1:9404/readyz"]
    interval: 2s
    retries: 30

x-settings: &settings
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker-1:9093,2@broker-2:9093,3@broker-3:9093
  # Other containers connect to INTERNAL, and programs on this machine connect to HOST.
  KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2

services:
  broker-1:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-1:9092,HOST://127.0.0.1:9092
    ports: ["127.0.0.1:9092:9094"]
    volumes: ["broker-1:/var/lib/kafka/data"]

  broker-2:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-2:9092,HOST://127.0.0.1:9093
    ports: ["127.0.0.1:9093:9094"]
    volumes: ["broker-2:/var/lib/kafka/data"]

  broker-3:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-3:9092,HOST://127.0.0.1:9094
    ports: ["127.0.0.1:9094:9094"]
    volumes: ["broker-3:/var/lib/kafka/data"]

  prometheus:
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v3.5.0}
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ../../dashboards/rules:/etc/prometheus/rules:ro

  grafana:
    image: grafana/grafana:12.1.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /dashboards/cluster-overview.json
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana-datasources.yaml:/etc/grafana/provisioning/datasources/dohle.yaml:ro
      - ./grafana-dashboards.yaml:/etc/grafana/provisioning/dashboards/dohle.yaml:ro
      - ../../dashboards/broker.json:/dashboards/broker.json:ro
      - ../../dashboards/cluster-overview.json:/dashboards/cluster-overview.json:ro
      - ../../dashboards/consumer-lag.json:/dashboards/consumer-lag.json:ro
      - ../../dashboards/topics.json:/dashboards/topics.json:ro

volumes:
  broker-1:
  broker-2:
  broker-3:

# Three separate brokers that require TLS and a login, each configured as for another image.
x-broker: &broker
  image: ${DOHLE_IMAGE}
  healthcheck:
    test: wget -q -O /dev/null http://127.0.0.1:9404/readyz
    retries: 100
services:
  apache:
    <<: *broker
    ports: ["9092:9092"]
    volumes: ["./config:/mnt/shared/config:ro", "./secrets:/etc/kafka/secrets:ro"]
    environment:
      KAFKA_OPTS: -Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf
  confluent:
    <<: *broker
    command: /etc/confluent/docker/run
    ports: ["9092:9092"]
    volumes: ["./secrets:/etc/kafka/secrets:ro"]
    environment:
      KAFKA_ADVERTISED_LISTENERS: SASL_SSL://localhost:9092
      KAFKA_SECURITY_INTER_BROKER_PROTOCOL: SASL_SSL
      KAFKA_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_SSL_KEYSTORE_FILENAME: node.p12
      KAFKA_SSL_KEYSTORE_CREDENTIALS: password
      KAFKA_SSL_KEY_CREDENTIALS: password
      KAFKA_OPTS: -Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf
  bitnami:
    <<: *broker
    user: "1001"
    ports: ["9092:9092"]
    volumes: ["./secrets:/opt/bitnami/kafka/config/certs:ro", "data:/bitnami"]
    environment:
      KAFKA_CFG_NODE_ID: 0
      KAFKA_CFG_PROCESS_ROLES: controller,broker
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@bitnami:9093
      KAFKA_CFG_LISTENERS: SASL_SSL://:9092,CONTROLLER://:9093
      KAFKA_CFG_ADVERTISED_LISTENERS: SASL_SSL://localhost:9092
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: SASL_SSL
      KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN
      KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_CLIENT_USERS: audit,shop
      KAFKA_CLIENT_PASSWORDS: almond,walnut
      KAFKA_CONTROLLER_USER: controller
      KAFKA_CONTROLLER_PASSWORD: pecan
      KAFKA_INTER_BROKER_USER: broker
      KAFKA_INTER_BROKER_PASSWORD_FILE: /opt/bitnami/kafka/config/certs/password
      KAFKA_TLS_TYPE: PEM
volumes:
  data:

# Kafka Connect with Debezium's connector for PostgreSQL, beside the Cluster of samples/users.yaml.
# docs/how-to/schema-registry-and-connect.md explains it.
#
# The configurations must be in one partition, because their order matters.
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: connect-configs
spec:
  cluster: main
  partitions: 1
  config: {cleanup.policy: compact}
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: connect-offsets
spec:
  cluster: main
  partitions: 3
  config: {cleanup.policy: compact}
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: connect-status
spec:
  cluster: main
  partitions: 3
  config: {cleanup.policy: compact}
---
# The connector in debezium-postgres.json writes the changes of its table to this topic.
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: inventory.public.products
spec:
  cluster: main
  partitions: 3
---
apiVersion: dohle.dev/v1alpha1
kind: User
metadata:
  name: connect
spec:
  cluster: main
  authentication: {type: SCRAM}
  authorization:
    acls:
      # The workers need these permissions.
      - resource: {type: Topic, name: connect-configs}
        operations: [Read, Write, DescribeConfigs]
      - resource: {type: Topic, name: connect-offsets}
        operations: [Read, Write, DescribeConfigs]
      - resource: {type: Topic, name: connect-status}
        operations: [Read, Write, DescribeConfigs]
      - resource: {type: Group, name: connect}
        operations: [Read]
      - resource: {type: TransactionalID, name: connect-cluster-connect}
        operations: [Write]
      # The source connector `inventory` needs these permissions.
      - resource: {type: Topic, name: inventory.public.products}
        operations: [Write]
      - resource: {type: TransactionalID, name: connect-inventory-, patternType: Prefix}
        operations: [Write]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: connect
data:
  worker.properties: |
    bootstrap.servers=main-bootstrap:9095
    group.id=connect
    config.storage.topic=connect-configs
    offset.storage.topic=connect-offsets
    status.storage.topic=connect-status
    exactly.once.source.support=enabled
    key.converter=org.apache.kafka.connect.json.JsonConverter
    value.converter=org.apache.kafka.connect.json.JsonConverter
    listeners=http://0.0.0.0:8083
    rest.advertised.host.name=${env:CONNECT_POD_IP}
    plugin.path=/mnt/plugins
    # This shortens the start. Remove it for a plugin that has no ServiceLoader manifest.
    plugin.discovery=service_load
    config.providers=env
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
    config.providers.env.param.allowlist.pattern=CONNECT_.*
    # The producers and consumers of connectors do not inherit the worker's security settings.
    security.protocol=SASL_SSL
    sasl.mechanism=SCRAM-SHA-512
    sasl.jaas.config=${env:CONNECT_JAAS_CONFIG}
    ssl.truststore.type=PEM
    ssl.truststore.location=/mnt/ca/ca.crt
    producer.security.protocol=SASL_SSL
    producer.sasl.mechanism=SCRAM-SHA-512
    producer.sasl.jaas.config=${env:CONNECT_JAAS_CONFIG}
    producer.ssl.truststore.type=PEM
    producer.ssl.truststore.location=/mnt/ca/ca.crt
    consumer.security.protocol=SASL_SSL
    consumer.sasl.mechanism=SCRAM-SHA-512
    consumer.sasl.jaas.config=${env:CONNECT_JAAS_CONFIG}
    consumer.ssl.truststore.type=PEM
    consumer.ssl.truststore.location=/mnt/ca/ca.crt
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: connect
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: connect}
  template:
    metadata:
      labels: {app.kubernetes.io/name: connect}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: debezium
          image: quay.io/debezium/connect:3.8.0.Final
          command: [cp, -R, /kafka/connect/debezium-connector-postgres, /mnt/plugins]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: plugins, mountPath: /mnt/plugins}
      containers:
        - name: connect
          image: docker.io/apache/kafka:4.4.0
          command: [/opt/kafka/bin/connect-distributed.sh, /mnt/config/worker.properties]
          env:
            - {name: KAFKA_HEAP_OPTS, value: -Xmx1g}
            - {name: LOG_DIR, value: /tmp/logs}
            - name: CONNECT_POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - name: CONNECT_JAAS_CONFIG
              valueFrom:
                secretKeyRef: {name: connect, key: sasl.jaas.config}
            - name: CONNECT_DATABASE_PASSWORD
              valueFrom:
                secretKeyRef: {name: inventory-database, key: password}
          ports:
            - {name: http, containerPort: 8083}
          readinessProbe:
            httpGet: {path: /health, port: http}
            timeoutSeconds: 10
          resources:
            requests: {cpu: 250m, memory: 1536Mi}
            limits: {memory: 1536Mi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: ca, mountPath: /mnt/ca}
            - {name: config, mountPath: /mnt/config}
            - {name: plugins, mountPath: /mnt/plugins}
      volumes:
        - name: ca
          secret: {secretName: main-ca-bundle}
        - name: config
          configMap: {name: connect}
        - name: plugins
          emptyDir: {}
---
# The API has no authentication, and a connector can use all credentials of its worker. Only the other workers may
# therefore reach it. `kubectl port-forward` still works.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: connect
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: connect}
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: connect}
      ports:
        - port: 8083

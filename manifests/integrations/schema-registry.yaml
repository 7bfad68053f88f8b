# Apicurio Registry beside the Cluster of samples/users.yaml. docs/how-to/schema-registry-and-connect.md explains it.
#
# The registry rebuilds its state from the journal at each start, so it refuses topics whose records expire.
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: registry-journal
spec:
  cluster: main
  partitions: 1
  config: {cleanup.policy: delete, retention.ms: "-1", retention.bytes: "-1"}
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: registry-snapshots
spec:
  cluster: main
  partitions: 1
  config: {cleanup.policy: delete, retention.ms: "-1", retention.bytes: "-1"}
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: registry-events
spec:
  cluster: main
  partitions: 1
  config: {cleanup.policy: delete, retention.bytes: "-1"}
---
apiVersion: dohle.dev/v1alpha1
kind: User
metadata:
  name: schema-registry
spec:
  cluster: main
  authentication: {type: SCRAM}
  authorization:
    acls:
      - resource: {type: Topic, name: registry-journal}
        operations: [Read, Write, DescribeConfigs]
      - resource: {type: Topic, name: registry-snapshots}
        operations: [Read, Write, DescribeConfigs]
      - resource: {type: Topic, name: registry-events}
        operations: [Write, DescribeConfigs]
      # Each process reads the whole journal in a group of its own.
      - resource: {type: Group, name: apicurio-, patternType: Prefix}
        operations: [Read]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: schema-registry
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: schema-registry}
  template:
    metadata:
      labels: {app.kubernetes.io/name: schema-registry}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: registry
          image: quay.io/apicurio/apicurio-registry:3.3.3
          env:
            - {name: APICURIO_STORAGE_KIND, value: kafkasql}
            - {name: APICURIO_KAFKASQL_BOOTSTRAP_SERVERS, value: "main-bootstrap:9095"}
            - {name: APICURIO_KAFKASQL_TOPIC, value: registry-journal}
            - {name: APICURIO_KAFKASQL_SNAPSHOTS_TOPIC, value: registry-snapshots}
            - {name: APICURIO_EVENTS_KAFKA_TOPIC, value: registry-events}
            - {name: APICURIO_KAFKASQL_TOPIC_AUTO_CREATE, value: "false"}
            - {name: APICURIO_KAFKA_COMMON_SECURITY_PROTOCOL, value: SASL_SSL}
            - {name: APICURIO_KAFKA_COMMON_SASL_MECHANISM, value: SCRAM-SHA-512}
            - name: APICURIO_KAFKA_COMMON_SASL_JAAS_CONFIG
              valueFrom:
                secretKeyRef: {name: schema-registry, key: sasl.jaas.config}
            - {name: APICURIO_KAFKA_COMMON_SSL_TRUSTSTORE_TYPE, value: PEM}
            - {name: APICURIO_KAFKA_COMMON_SSL_TRUSTSTORE_LOCATION, value: /mnt/ca/ca.crt}
            # By default, the registry does not verify the host names of the brokers.
            - {name: APICURIO_KAFKA_COMMON_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM, value: https}
          ports:
            - {name: http, containerPort: 8080}
            - {name: management, containerPort: 9000}
          readinessProbe:
            httpGet: {path: /health/ready, port: management}
          resources:
            requests: {cpu: 100m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: ca, mountPath: /mnt/ca}
      volumes:
        - name: ca
          secret: {secretName: main-ca-bundle}
---
apiVersion: v1
kind: Service
metadata:
  name: schema-registry
spec:
  selector: {app.kubernetes.io/name: schema-registry}
  ports:
    - {name: http, port: 8080, targetPort: http}
---
# The API has no authentication, so only the Pods of this namespace may reach it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: schema-registry
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: schema-registry}
  ingress:
    - from:
        - podSelector: {}
      ports:
        - port: 8080

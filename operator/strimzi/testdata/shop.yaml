# A Strimzi cluster that uses most of the fields that the import converts, and many that it does not.
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata:
  name: shop
  namespace: sales
  uid: "1234"
  labels: {team: checkout, app.kubernetes.io/instance: shop-prod}
  annotations: {strimzi.io/pause-reconciliation: "true", owner: ada}
spec:
  kafka:
    version: 4.1.0
    listeners:
      - {name: plain, port: 9092, type: internal, tls: false, configuration: {maxConnections: 500}}
      - {name: secure, port: 9093, type: internal, tls: true, authentication: {type: tls}}
      - name: nodes
        port: 9094
        type: nodeport
        tls: false
        configuration:
          bootstrap: {nodePort: 31000}
          brokers:
            - {broker: 10, nodePort: 31001}
            - {broker: 11, nodePort: 31002}
            - {broker: 12, nodePort: 31003}
      - name: public
        port: 9095
        type: loadbalancer
        tls: false
        configuration:
          externalTrafficPolicy: Local
          loadBalancerSourceRanges: [192.0.2.0/24]
          advertisedHostTemplate: kafka-{nodeId}.example.com
          advertisedPortTemplate: "9095"
          bootstrap: {annotations: {external-dns.alpha.kubernetes.io/hostname: kafka.example.com}}
          perBrokerAnnotationsTemplate: {external-dns.alpha.kubernetes.io/hostname: "kafka-{nodeId}.example.com"}
    config:
      default.replication.factor: 3
      min.insync.replicas: 2
      num.partitions: 12
      num.io.threads: 16
      log.retention.hourz: 24
      ssl.keystore.password: hush
      transaction.state.log.min.isr: 2
    rack: {topologyKey: topology.kubernetes.io/zone}
    readinessProbe: {initialDelaySeconds: 15, timeoutSeconds: 7}
    template:
      pod:
        metadata: {labels: {tier: data}}
        priorityClassName: important
        securityContext: {runAsUser: 1001, fsGroup: 1001}
        tolerations: [{key: kafka, operator: Exists}]
        affinity:
          podAntiAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
              - topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchExpressions: [{key: strimzi.io/name, operator: In, values: [shop-kafka]}]
        volumes: [{name: notes, configMap: {name: notes}}]
      kafkaContainer:
        env: [{name: REGION, value: north}, {name: KAFKA_OPTS, value: -Dx=y}]
        volumeMounts: [{name: notes, mountPath: /mnt/notes}]
      podDisruptionBudget: {maxUnavailable: 0}
  entityOperator: {topicOperator: {}}
  maintenanceTimeWindows: ["* * 22-1 ? * FRI-SUN", "* * 3 1 * ?"]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: data, namespace: sales, labels: {strimzi.io/cluster: shop}}
spec:
  replicas: 3
  roles: [broker]
  resources: {requests: {cpu: 2, memory: 8Gi}}
  jvmOptions: {-Xmx: 4g}
  storage:
    type: jbod
    volumes:
      - {id: 0, type: persistent-claim, size: 50Gi, class: fast, kraftMetadata: shared}
      - {id: 1, type: persistent-claim, size: 70Gi, deleteClaim: true}
status: {nodeIds: [10, 11, 12]}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: quorum, namespace: sales, labels: {strimzi.io/cluster: shop}}
spec:
  replicas: 3
  roles: [controller]
  storage: {type: persistent-claim, size: 5Gi}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: orders, namespace: sales, labels: {strimzi.io/cluster: shop}}
spec:
  topicName: Orders_v2
  replicas: 3
  config: {cleanup.policy: [compact, delete], retention.ms: 604800000, remote.storage.enable: true}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: billing, namespace: sales, labels: {strimzi.io/cluster: shop}}
spec:
  authentication:
    type: scram-sha-512
    password: {valueFrom: {secretKeyRef: {name: vault, key: billing}}}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: Orders, patternType: prefix}, operations: [Read, Describe]}
      - {type: deny, host: 192.0.2.1, resource: {type: cluster}, operations: [All]}
  quotas: {consumerByteRate: 1048576}
  template: {secret: {metadata: {labels: {team: billing}}}}

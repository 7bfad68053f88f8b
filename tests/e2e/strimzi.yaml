# The Strimzi resources that test_strimzi_import.py converts. The second listener is secured.
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata:
  name: legacy
  annotations: {strimzi.io/kraft: enabled, strimzi.io/node-pools: enabled}
spec:
  kafka:
    version: 3.9.0
    listeners:
      - {name: plain, port: 9092, type: internal, tls: false}
      - {name: secure, port: 9093, type: internal, tls: true}
      - name: outside
        port: 9094
        type: nodeport
        tls: false
        configuration:
          perBrokerAnnotationsTemplate: {example.com/broker: "number-{nodeId}"}
    config:
      default.replication.factor: 3
      min.insync.replicas: 2
      num.partitions: 4
      client.quota.callback.class: com.example.Quotas
    template:
      pod:
        metadata: {labels: {team: checkout}}
        securityContext: {runAsUser: 1001, fsGroup: 1001}
      kafkaContainer:
        env: [{name: REGION, value: north}]
  entityOperator: {topicOperator: {}}
  maintenanceTimeWindows: ["* * * ? * * *"]
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaNodePool
metadata: {name: nodes, labels: {strimzi.io/cluster: legacy}}
spec:
  replicas: 3
  roles: [controller, broker]
  resources: {requests: {cpu: 50m, memory: 64Mi}}
  storage:
    type: jbod
    volumes:
      - {id: 0, type: persistent-claim, size: 1Gi, deleteClaim: true}
      - {id: 1, type: persistent-claim, size: 1Gi, deleteClaim: true}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: orders, labels: {strimzi.io/cluster: legacy}}
spec:
  replicas: 2
  config: {retention.ms: 86400000, min.insync.replicas: 1, message.format.version: "2.8"}

# This cluster is sized for 300 MB/s in 20,000 batches/s, four groups, 8,000 partitions and 30 days of records.
# docs/how-to/size-cluster.md shows the calculation. Enter your own zones, and create a User for each application.
# The older records are in a bucket. Enter your own, and create its Secret as tiered-storage.yaml shows.
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: main
spec:
  brokers: 12
  rack:
    topologyKey: topology.kubernetes.io/zone
    zones: [eu-1a, eu-1b, eu-1c]
  resources:
    requests: {cpu: "6", memory: 5Gi}
  storage:
    volumes:
      - {name: data, size: 1100Gi}
  objectStorage:
    url: s3://my-bucket/main
    region: eu-west-1
    credentialsSecretName: store
    tierByDefault: true
  controllers:
    mode: Dedicated
    replicas: 3
    storage: {size: 10Gi}
    resources:
      requests: {cpu: 500m, memory: 1Gi}
  config:
    auto.create.topics.enable: false
    log.retention.hours: 720
  listeners:
    - name: scram
      port: 9095
      type: Internal
      tls: {}
      authentication: {type: SCRAM}
  authorization: {}

# This cluster is sized for 30 MB/s in 5,000 batches/s, three groups, 2,000 partitions and three days of records.
# docs/how-to/size-cluster.md shows the calculation. Enter your own zones, and create a User for each application.
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: main
spec:
  brokers: 6
  rack:
    topologyKey: topology.kubernetes.io/zone
    zones: [eu-1a, eu-1b, eu-1c]
  resources:
    requests: {cpu: 2500m, memory: 2Gi}
  storage:
    volumes:
      - {name: data, size: 2600Gi}
  config:
    auto.create.topics.enable: false
    log.retention.hours: 72
    log.roll.hours: 6  # Retention deletes only whole segments.
  listeners:
    - name: scram
      port: 9095
      type: Internal
      tls: {}
      authentication: {type: SCRAM}
  authorization: {}

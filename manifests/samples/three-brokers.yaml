# This cluster survives the failure of any one broker. Each of its three brokers has a replica of every
# partition and votes in the metadata quorum.
# Clients connect to three-brokers-bootstrap:9092 in the same namespace, or to localhost:9092 in local mode.
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: three-brokers
spec:
  brokers: 3
  storage:
    volumes:
      - {name: data, size: 10Gi}
  listeners:
    - {name: internal, port: 9092, type: Internal}
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: ledger
spec:
  cluster: three-brokers
  partitions: 6
  replicas: 3
  config:
    min.insync.replicas: "2"

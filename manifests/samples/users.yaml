# A Cluster that admits only authenticated clients, with one User for each of two applications. The operator writes
# the credentials into the Secrets `shop` and `billing`, and the brokers' authority into `main-ca-bundle`.
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: main
spec:
  brokers: 3
  storage:
    volumes:
      - name: data
        size: 10Gi
  listeners:
    - name: tls
      port: 9094
      type: Internal
      tls: {}
      authentication: {type: TLS}
    - name: scram
      port: 9095
      type: Internal
      tls: {}
      authentication: {type: SCRAM}
  authorization: {}
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: orders
spec:
  cluster: main
  partitions: 3
---
apiVersion: dohle.dev/v1alpha1
kind: User
metadata:
  name: shop
spec:
  cluster: main
  authentication: {type: TLS}
  authorization:
    acls:
      - resource: {type: Topic, name: orders}
        operations: [Write]
  quotas:
    producerByteRate: 10Mi
---
apiVersion: dohle.dev/v1alpha1
kind: User
metadata:
  name: billing
spec:
  cluster: main
  authentication: {type: SCRAM}
  authorization:
    acls:
      - resource: {type: Topic, name: orders}
        operations: [Read]
      - resource: {type: Group, name: billing}
        operations: [Read]

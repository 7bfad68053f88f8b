# This cluster keeps one hour of records on its volumes, and the older ones in a bucket. A new or replaced broker
# therefore copies only the newest records. Enter your own bucket and region, and create the Secret first:
#   kubectl create secret generic store --from-literal=AWS_ACCESS_KEY_ID=ID --from-literal=AWS_SECRET_ACCESS_KEY=KEY
# In local mode, a URL such as file:///var/tmp/dohle-bucket needs neither a region nor a Secret.
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: tiered
spec:
  brokers: 3
  storage:
    volumes:
      - {name: data, size: 10Gi}
  resources:
    requests: {cpu: 100m, memory: 384Mi}
  objectStorage:
    url: s3://my-bucket/tiered
    region: us-east-1
    credentialsSecretName: store
    tierByDefault: true
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: events
spec:
  cluster: tiered
  partitions: 6
  replicas: 3
  config:
    retention.ms: "2592000000"  # 30 days

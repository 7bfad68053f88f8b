# This cluster backs up its records, offsets, Topics, Users and Secrets to a bucket every five seconds. Enter your
# own bucket and region, and create two Secrets first. Keep a copy of the key outside Kubernetes.
#   kubectl create secret generic store --from-literal=AWS_ACCESS_KEY_ID=ID --from-literal=AWS_SECRET_ACCESS_KEY=KEY
#   openssl rand -base64 32 > first && kubectl create secret generic backup-keys --from-file=first
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: shop
spec:
  brokers: 3
  storage:
    volumes:
      - {name: data, size: 10Gi}
  resources:
    requests: {cpu: 100m, memory: 384Mi}
  objectStorage:
    url: s3://my-bucket/shop
    region: us-east-1
    credentialsSecretName: store
    encryption: {secretName: backup-keys}
    backup: {retentionDays: 7}
  # After a disaster, create the two Secrets again, and apply this file with one of these lines:
  # restore: {}
  # restore: {time: "2027-01-05T09:30:00Z"}
  # The condition Restored then names the old owner, which you must confirm in restore.takeOverFrom.

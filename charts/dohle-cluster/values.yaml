# The name of the Cluster. An empty value means the name of the release.
name: ""
labels: {}
annotations: {}

# The spec of the Cluster. docs/crd-reference.md describes every field.
#
# The chart has no defaults for `brokers`, `storage.volumes` and `listeners`, so that removing them from your values never
# shrinks or exposes a cluster. A new cluster gets one broker with a volume of 10Gi, and a plaintext listener on port 9092.
# With spec.autoscaling, `brokers` is only the initial number.
spec:
  # brokers: 3
  storage:
    # volumes:
    #   - {name: data, size: 10Gi}
    deletionPolicy: Retain
  # docs/how-to/secure-cluster.md explains the security settings. For example:
  # listeners:
  #   - {name: internal, port: 9092, type: Internal}
  #   - {name: secure, port: 9094, type: Internal, tls: {}, authentication: {type: SCRAM}}
  # authorization: {superUsers: [admin]}
  # docs/how-to/tiered-storage.md explains how topics keep their older records in a bucket. For example:
  # objectStorage: {url: "s3://BUCKET/PREFIX", credentialsSecretName: store, tierByDefault: true}
  # docs/how-to/disaster-recovery.md explains the backup. To enable it, add these fields to objectStorage:
  #   encryption: {secretName: backup-keys}, backup: {retentionDays: 7}
  # To create the cluster from that backup, add:
  # restore: {}

# The Topics of the Cluster. Each key is the name of a Topic, and its value is the spec without `cluster`. If a
# topic's name has capital letters or underscores, use another key and set topicName. For example:
#   orders: {partitions: 3, config: {retention.ms: 86400000}}
# A topic without `replicas` gets the Cluster's default, which is 3 once there are three brokers. Removing an entry deletes
# the topic and its records after 24 hours, unless the topic was adopted or has `deletionPolicy: Retain`.
topics: {}

# The Users of the Cluster. Each key is the name of a User, and its value is the spec without `cluster`. For example:
#   shop:
#     authentication: {type: SCRAM}
#     authorization: {acls: [{resource: {type: Topic, name: orders}, operations: [Read, Write]}]}
# The operator writes the credentials to a Secret of the same name. Removing an entry revokes the User's access.
users: {}

# The image that `helm test` runs. The tag defaults to the chart's appVersion.
test:
  image:
    repository: localhost/dohle-operator
    tag: ""
    pullPolicy: IfNotPresent
  imagePullSecrets: []
  # The internal listener that the test connects to. An empty value means the first one without tls and authentication.
  listener: ""
  # Further arguments of `dohle-operator check`, and the Secrets that the Pod mounts at /etc/dohle-test/NAME. Without
  # them, the chart has no test for a Cluster that requires credentials. For example:
  #   args: [--tls, --ca-file=/etc/dohle-test/main-ca-bundle/ca.crt]
  #   secretNames: [main-ca-bundle]
  args: []
  secretNames: []
  # Additions to the security context of the test Pod, such as runAsUser.
  podSecurityContext: {}

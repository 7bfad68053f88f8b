# Written by dohle-crd from operator/api; don't edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
  name: topics.dohle.dev
spec:
  group: dohle.dev
  names:
    categories:
      - dohle-all
    kind: Topic
    listKind: TopicList
    plural: topics
    shortNames:
      - dt
    singular: topic
  scope: Namespaced
  versions:
    - additionalPrinterColumns:
        - jsonPath: .spec.cluster
          name: Cluster
          type: string
        - jsonPath: .status.partitions
          name: Partitions
          type: integer
        - jsonPath: .status.replicas
          name: Replicas
          type: integer
        - jsonPath: .status.conditions[?(@.type=="Ready")].status
          name: Ready
          type: string
        - jsonPath: .status.summary.in
          name: In
          type: string
        - jsonPath: .status.summary.out
          name: Out
          type: string
        - jsonPath: .status.summary.lag
          name: Lag
          type: string
        - jsonPath: .metadata.creationTimestamp
          name: Age
          type: date
        - jsonPath: .status.largestLag.records
          name: Lag-Records
          priority: 1
          type: integer
        - jsonPath: .status.largestLag.group
          name: Lag-Group
          priority: 1
          type: string
        - jsonPath: .status.largestLag.verdict
          name: Verdict
          priority: 1
          type: string
        - jsonPath: .status.topicName
          name: Topic
          priority: 1
          type: string
        - jsonPath: .status.conditions[?(@.type=="Ready")].message
          name: Message
          priority: 1
          type: string
      name: v1alpha1
      schema:
        openAPIV3Schema:
          description: A topic of a Cluster or of any Kafka cluster.
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              description: The desired state of the topic.
              properties:
                adoptionPolicy:
                  default: Adopt
                  description: Selects what happens if the topic already exists. `Adopt` manages it from now on, and `Refuse` leaves it unchanged and reports `AdoptionRefused`. If omitted, it is `Adopt`. A topic that another Topic manages is never adopted.
                  enum:
                    - Adopt
                    - Refuse
                  type: string
                authentication:
                  description: "The operator's credentials for `bootstrapServers`. By default, it presents none. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`."
                  properties:
                    enabled:
                      description: If false, this protection ends, and its other fields are optional and ignored.
                      type: boolean
                    secretName:
                      description: A Secret in this namespace with the keys `tls.crt` and `tls.key`, or `username` and `password`. The Secret of a User works too. Its annotation `dohle.dev/bootstrap-servers` must list all addresses in `bootstrapServers`.
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                        - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                          rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                    type:
                      description: A client certificate (`TLS`), or a SASL mechanism. `TLS` and `Plain` require `spec.tls`.
                      enum:
                        - TLS
                        - Plain
                        - SCRAMSHA256
                        - SCRAMSHA512
                      type: string
                  type: object
                  x-kubernetes-validations:
                    - fieldPath: .type
                      message: type is required, unless enabled is false.
                      rule: "(has(self.enabled) && !self.enabled) || (has(self.type))"
                    - fieldPath: .secretName
                      message: secretName is required, unless enabled is false.
                      rule: "(has(self.enabled) && !self.enabled) || (has(self.secretName))"
                autoscaling:
                  description: Lets the operator add partitions when the load needs them. The operator never removes partitions. If omitted, the topic keeps the partitions that it has. This feature is a preview.
                  properties:
                    dryRun:
                      default: false
                      description: If true, the autoscaler reports its decisions but adds no partitions.
                      type: boolean
                    keyOrder:
                      default: Strict
                      description: Whether the records of one key must stay in one partition. With `Strict`, autoscaling does not add partitions unless the brokers confirm that no record of the topic has a key, and the status shows how many the load would need. With `Relaxed`, new records of a key may go to another partition than its older records. A compacted topic never grows automatically. If omitted, it is `Strict`. It has no effect with `spec.preserveKeyOrder`.
                      enum:
                        - Strict
                        - Relaxed
                      type: string
                    maxPartitions:
                      description: The number of partitions at which autoscaling stops.
                      format: int32
                      maximum: 10000
                      minimum: 1
                      type: integer
                    targetBytesPerSecondPerPartition:
                      description: The produce rate that one partition should handle, as a Kubernetes quantity such as `10Mi`. The operator adds partitions when the rate exceeds the target for a minute, or twice the target for 30 seconds. If omitted, the produce rate does not add partitions.
                      maxLength: 32
                      maximum: 999999999999999
                      minimum: 1
                      pattern: "^[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?$"
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: must be a size such as 10Gi or 500M
                          rule: type(self) in [type(0)] || isQuantity(self)
                    targetLagSeconds:
                      default: 60
                      description: The lag in seconds that a consumer group may have. The operator adds partitions only if the group falls further behind although it has a consumer for each partition.
                      format: int32
                      maximum: 86400
                      minimum: 1
                      type: integer
                  required:
                    - maxPartitions
                  type: object
                bootstrapServers:
                  description: The addresses of any Kafka cluster, as `host:port,host:port`. Omit it if you set `cluster`. It cannot be changed or removed. On Kubernetes, an administrator must allow this field for the namespace. This feature is a preview.
                  maxLength: 1024
                  type: string
                  x-kubernetes-validations:
                    - message: must be a comma-separated list of addresses of the form host:port
                      rule: self.matches('^([-._a-zA-Z0-9]+|\\[[0-9a-fA-F:.]+\\]):[0-9]{1,5}(,([-._a-zA-Z0-9]+|\\[[0-9a-fA-F:.]+\\]):[0-9]{1,5})*$')
                cluster:
                  description: The name of the Cluster in the same namespace that holds the topic. Omit it only if you set `bootstrapServers`. It cannot be changed or removed.
                  maxLength: 40
                  type: string
                  x-kubernetes-validations:
                    - message: must consist of lower case letters, digits and dashes, begin with a letter and not end with a dash
                      rule: self.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
                config:
                  description: Kafka's topic properties, such as `retention.ms`. An omitted property has the brokers' default, unless that default would delete records sooner than the topic's present value. In that case the topic keeps its value, and `status.keptConfig` lists it. To shorten retention, set the property explicitly. A topic that a link has copied keeps the copied settings that are omitted.
                  maxProperties: 128
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                deletionGracePeriodSeconds:
                  description: The time for which a topic that may hold records is kept after this resource was deleted. Applying the Topic again in that time cancels the deletion. With 0, the topic is deleted at once. If omitted, it is 86400, which is 24 hours.
                  format: int32
                  maximum: 31536000
                  minimum: 0
                  type: integer
                deletionPolicy:
                  description: Selects what happens when this resource is deleted. `Delete` deletes the topic with all its records, and `Retain` keeps it. If omitted, a topic that this resource created is deleted and an adopted topic is retained. Removing `Retain` keeps `Retain` in effect. `status.deletionPolicy` shows the policy in effect.
                  enum:
                    - Delete
                    - Retain
                  type: string
                partitions:
                  description: The number of partitions. A topic never loses partitions, so a lower number only withdraws a growth that has not happened, and `Ready` reports the reason `ExtraPartitions`. If omitted, a new topic gets one partition, and an existing topic keeps its partitions.
                  format: int32
                  maximum: 10000
                  minimum: 1
                  type: integer
                preserveKeyOrder:
                  description: "Makes consumer groups read the records of each key in order although the topic grows. The topic can then grow only to a multiple of its partitions. Without it, a key that moves to a new partition may be read out of order. This feature is a preview. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`."
                  properties:
                    enabled:
                      description: If false, this protection ends, and its other fields are optional and ignored.
                      type: boolean
                    lateRecords:
                      default: Accept
                      description: Selects what happens if a producer has missed a growth and sends a key to its former partition. `Accept` stores the record, which may then be read out of order, and `Refuse` fails the send. If omitted, it is `Accept`.
                      enum:
                        - Accept
                        - Refuse
                      type: string
                    partitioner:
                      description: The producers' hash function. `Murmur2` is the default of the Java client, `CRC32` that of librdkafka, and `FNV1a` that of Sarama. If omitted, the operator adopts the one that matches the keys.
                      enum:
                        - Murmur2
                        - CRC32
                        - FNV1a
                      type: string
                  type: object
                replicas:
                  description: "The number of brokers that hold each partition. If omitted, the topic gets the cluster's default: `default.replication.factor` in the Cluster's `config`, or otherwise 3, but no more than there are brokers. With `bootstrapServers`, the default is the brokers' `default.replication.factor`. The topic gains replicas when that default rises, and keeps them when the default falls or this field is removed. Only an explicit lower number removes replicas."
                  format: int32
                  maximum: 1000
                  minimum: 1
                  type: integer
                restore:
                  description: Creates the topic from the backup of its cluster. It never changes an existing topic and applies only once, so it can stay in the manifest. If omitted, a new topic is empty. This feature is a preview.
                  properties:
                    allowPartial:
                      default: false
                      description: If true, the restore accepts a point that lacks the latest records of some partitions, so that transactions may be incomplete. `status.restore.omissions` reports that.
                      type: boolean
                    groupOffsets:
                      default: false
                      description: If true, the consumer groups get the offsets that they had at the restore point.
                      type: boolean
                    time:
                      description: A time such as `2027-01-05T09:30:00Z`. The restore uses the last restore point at or before it. If omitted, it uses the latest point.
                      maxLength: 40
                      type: string
                    topicName:
                      description: The name of the topic in the backup. If omitted, it is the name of this topic.
                      maxLength: 249
                      type: string
                      x-kubernetes-validations:
                        - message: must consist of letters, digits, dots, underscores and dashes
                          rule: self.matches('^[-._a-zA-Z0-9]+$')
                  type: object
                tls:
                  description: "Encrypts the connections to `bootstrapServers`. By default, they are plaintext. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`."
                  properties:
                    caSecretName:
                      description: A Secret in this namespace whose key `ca.crt` holds the authorities of the brokers' certificates. If omitted, the authorities in the operator's image are trusted.
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                        - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                          rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                    enabled:
                      description: If false, this protection ends, and its other fields are optional and ignored.
                      type: boolean
                  type: object
                topicName:
                  description: The name of the topic in Kafka. If omitted, it is the name of this resource. It cannot be changed or removed.
                  maxLength: 249
                  type: string
                  x-kubernetes-validations:
                    - message: must consist of letters, digits, dots, underscores and dashes
                      rule: self.matches('^[-._a-zA-Z0-9]+$')
                    - message: The topic names '.' and '..' are not allowed. Choose another topicName.
                      rule: "self != '.' && self != '..'"
                    - message: This name is reserved for one of Kafka's internal topics. Choose another topicName.
                      rule: "!(self in ['__cluster_metadata', '__consumer_offsets', '__dohle_canary', '__remote_log_metadata', '__share_group_state', '__transaction_state'])"
              type: object
              x-kubernetes-validations:
                - message: Set either cluster (the name of a Cluster in this namespace) or bootstrapServers (the addresses of any Kafka cluster), but not both.
                  rule: has(self.cluster) != has(self.bootstrapServers)
                - message: cluster cannot be changed. Restore the previous value, or create another Topic.
                  rule: "has(self.cluster) == has(oldSelf.cluster) && (!has(self.cluster) || self.cluster == oldSelf.cluster)"
                - message: bootstrapServers cannot be changed. Restore the previous value, or create another Topic.
                  rule: "has(self.bootstrapServers) == has(oldSelf.bootstrapServers) && (!has(self.bootstrapServers) || self.bootstrapServers == oldSelf.bootstrapServers)"
                - message: topicName cannot be changed, because Kafka cannot rename topics. Restore the previous value, or create another Topic.
                  rule: "has(self.topicName) == has(oldSelf.topicName) && (!has(self.topicName) || self.topicName == oldSelf.topicName)"
                - message: tls and authentication apply only to bootstrapServers. Remove them, because the operator has its own credentials for a Cluster.
                  rule: "has(self.bootstrapServers) || (!has(self.tls) && !has(self.authentication))"
                - message: "The authentication types TLS and Plain require encryption. Add tls: {}."
                  rule: has(self.tls) || !has(self.authentication) || !has(self.authentication.type) || !(self.authentication.type in ['TLS', 'Plain'])
                - message: preserveKeyOrder needs the brokers of a Cluster. Remove it, or use cluster instead of bootstrapServers.
                  rule: has(self.cluster) || !has(self.preserveKeyOrder)
                - message: autoscaling.maxPartitions is less than partitions. Raise maxPartitions.
                  rule: "!has(self.autoscaling) || !has(self.partitions) || self.autoscaling.maxPartitions >= self.partitions"
            status:
              default:
                observedGeneration: 0
              description: The observed state of the topic. The operator writes it.
              properties:
                autoscaling:
                  description: The latest decision of the autoscaler.
                  properties:
                    desired:
                      description: The number of brokers or partitions that the load needs.
                      format: int32
                      type: integer
                    lastChange:
                      description: The last change that the autoscaler has made.
                      properties:
                        from:
                          description: The number of brokers or partitions before the change.
                          format: int32
                          type: integer
                        group:
                          description: The consumer group whose lag caused the change.
                          type: string
                        measured:
                          description: The figure that the change was to improve. `message` has its unit.
                          type: number
                        message:
                          description: The measurement, the prediction and later the outcome.
                          type: string
                        outcome:
                          description: States whether the change had the predicted effect. The autoscaler does not repeat a change that did not help.
                          type: string
                        predicted:
                          description: The value of that figure that the autoscaler expected afterwards.
                          type: number
                        reason:
                          description: The reason for the change.
                          type: string
                        time:
                          description: The time of the change.
                          format: date-time
                          type: string
                        to:
                          description: The number of brokers or partitions after the change.
                          format: int32
                          type: integer
                      type: object
                    message:
                      description: An explanation with the measurements at the time of the decision.
                      type: string
                    reason:
                      description: The reason as one CamelCase word, for use by programs.
                      type: string
                    since:
                      description: The time at which the autoscaler first made this decision.
                      format: date-time
                      type: string
                  type: object
                bytes:
                  description: The size of all replicas on disk, in bytes. It is absent while it is unknown.
                  format: int64
                  type: integer
                bytesInPerSecond:
                  description: The bytes per second that producers write, or that the link copies into a mirror. It is absent while it is unknown.
                  type: number
                bytesOutPerSecond:
                  description: The bytes per second that consumers read. It is absent while it is unknown.
                  type: number
                clusterId:
                  description: The id of the Kafka cluster.
                  type: string
                conditions:
                  description: The conditions of the resource, such as `Ready` and `Progressing`.
                  items:
                    properties:
                      lastTransitionTime:
                        description: The time at which the condition's status last changed.
                        format: date-time
                        type: string
                      message:
                        description: An explanation for people, with the remedy if there is one.
                        type: string
                      observedGeneration:
                        description: The generation of the spec that the condition describes.
                        format: int64
                        type: integer
                      reason:
                        description: The reason as one CamelCase word, for use by programs.
                        type: string
                      status:
                        description: Whether the condition is true.
                        type: string
                      type:
                        description: The type of the condition, such as `Ready`.
                        type: string
                    required:
                      - type
                      - status
                    type: object
                  type: array
                  x-kubernetes-list-map-keys:
                    - type
                  x-kubernetes-list-type: map
                deletionPolicy:
                  description: The deletion policy that is in effect.
                  type: string
                effective:
                  description: The values in effect for the fields that keep their value when they are omitted. The object has the same structure as `spec`.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                keptConfig:
                  additionalProperties:
                    type: string
                  description: Properties that `spec.config` omits and that the topic keeps, because the brokers' defaults would delete records sooner.
                  type: object
                keyOrder:
                  description: The state of `spec.preserveKeyOrder`.
                  properties:
                    groupsWithoutOffsets:
                      description: Up to 20 groups for which the order is not guaranteed, because they commit no offset.
                      items:
                        type: string
                      type: array
                    lateProducers:
                      description: Up to 20 producers that have sent late records within ten minutes.
                      items:
                        type: string
                      type: array
                    lateRecords:
                      description: The number of late records that were refused or accepted. It falls when a broker restarts.
                      format: int64
                      type: integer
                    partitioner:
                      description: The partitioner in effect. It is absent while none is known.
                      type: string
                    phase:
                      description: "`Verifying` until the brokers have seen enough keys, and then `Ready`, or `Mismatch` if a recent key contradicts the partitioner. A growth is `Preparing` until the partitions exist, `Switching` while the keys that move are paused, and `Draining` until no group waits."
                      type: string
                    producersAtRisk:
                      description: Up to 20 client ids of recent producers that cannot follow the pause of a growth, which therefore needs approval.
                      items:
                        type: string
                      type: array
                    waiting:
                      description: Up to 20 partitions that are withheld from running or stopped groups.
                      items:
                        properties:
                          group:
                            description: The name of the group.
                            type: string
                          partition:
                            description: The new partition that the group does not get yet.
                            format: int32
                            type: integer
                          waitsFor:
                            description: The partition whose older records the group must commit first.
                            format: int32
                            type: integer
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                  type: object
                largestLag:
                  description: The group whose oldest unread record has waited longest.
                  properties:
                    bottleneck:
                      description: "The reason why the group falls behind: `Consumers`, `Partitions`, `HotPartition` or `Downstream`."
                      type: string
                    consumersNeeded:
                      description: The number of consumers with which the group would keep up. It does not rise if more would not help, and it is absent while it is unknown.
                      format: int32
                      type: integer
                    group:
                      description: The name of the group.
                      type: string
                    members:
                      description: The number of members of the group.
                      format: int32
                      type: integer
                    records:
                      description: The number of records that the group has not read. A share group counts a record until it is accepted or rejected, or has reached the delivery limit. It is negative if the group has committed an offset beyond the end of a log.
                      format: int64
                      type: integer
                    seconds:
                      description: The time since the oldest unread record arrived, in seconds. It is a lower bound if the arrival was not observed.
                      type: number
                    verdict:
                      description: "The state of the group in all of its topics: `KeepsUp`, `CatchesUp`, `FallsBehind`, `Stuck`, `Stopped` or `Unknown`. `dohle group describe` explains it."
                      type: string
                  type: object
                mirror:
                  description: True while the topic is a read-only copy that the Cluster's link maintains.
                  type: boolean
                observedGeneration:
                  description: The generation of the spec that this status describes.
                  format: int64
                  type: integer
                origin:
                  description: Whether this resource created the topic or adopted it.
                  type: string
                partitions:
                  description: The last known number of partitions.
                  format: int32
                  type: integer
                recordsInPerSecond:
                  description: The records per second that producers write. It is absent while it is unknown.
                  type: number
                remoteBytes:
                  description: The size of the tiered records in the object store. It is absent while it is unknown.
                  format: int64
                  type: integer
                replicas:
                  description: The lowest number of replicas that any partition has.
                  format: int32
                  type: integer
                restore:
                  description: The result of `spec.restore`.
                  properties:
                    complete:
                      description: True once the restore has finished.
                      type: boolean
                    omissions:
                      description: Lists the records and resources that were not restored, with the reasons.
                      items:
                        type: string
                      maxItems: 50
                      type: array
                    point:
                      description: The number of the restore point, or -1 if none has been selected.
                      format: int64
                      type: integer
                    time:
                      description: The time of the restore point.
                      format: date-time
                      type: string
                  type: object
                summary:
                  description: The texts that `kubectl get` shows. Programs should not parse them.
                  properties:
                    in:
                      description: "`bytesInPerSecond` with a unit, such as `1.5 MiB/s`."
                      type: string
                    lag:
                      description: "`largestLag.seconds` as a duration, such as `45s` or `3m20s`. It is `-` if no consumer group reads the topic, and `invalid` if an offset lies beyond the end of a log."
                      type: string
                    out:
                      description: "`bytesOutPerSecond` with a unit."
                      type: string
                  type: object
                topicId:
                  description: The id of the topic, if this resource manages the topic.
                  type: string
                topicName:
                  description: The name of the topic in Kafka.
                  type: string
                uploadBacklogBytes:
                  description: The size of the closed segments that wait for their upload to the object store. It is absent while it is unknown.
                  format: int64
                  type: integer
              type: object
          required:
            - spec
          type: object
          x-kubernetes-validations:
            - message: A topic's name must have at most 249 characters. Choose a shorter name, or set spec.topicName.
              rule: has(self.spec.topicName) || size(self.metadata.name) <= 249
      served: true
      storage: true
      subresources:
        status: {}

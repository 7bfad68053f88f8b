# Written by dohle-crd from operator/api; don't edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
  name: clusters.dohle.dev
spec:
  group: dohle.dev
  names:
    categories:
      - dohle-all
    kind: Cluster
    listKind: ClusterList
    plural: clusters
    shortNames:
      - dohle
    singular: cluster
  scope: Namespaced
  versions:
    - additionalPrinterColumns:
        - jsonPath: .status.conditions[?(@.type=="Ready")].status
          name: Ready
          type: string
        - jsonPath: .status.phase
          name: Phase
          type: string
        - jsonPath: .status.summary.brokers
          name: Brokers
          type: string
        - jsonPath: .status.brokers[0].version
          name: Version
          type: string
        - jsonPath: .status.listeners[0].bootstrap
          name: Bootstrap
          type: string
        - jsonPath: .metadata.creationTimestamp
          name: Age
          type: date
        - jsonPath: .status.conditions[?(@.type=="Ready")].message
          name: Message
          priority: 1
          type: string
      name: v1alpha1
      schema:
        openAPIV3Schema:
          description: A Kafka-compatible cluster of Dohle brokers.
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              default: {}
              description: The desired state of the cluster.
              properties:
                authorization:
                  description: "Lets clients do only what ACLs allow. `authorization: {}` is sufficient. It requires internal TLS. By default, every client may do everything. This feature is a preview. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`. A change causes a rolling restart."
                  properties:
                    enabled:
                      description: If false, this protection ends, and its other fields are optional and ignored.
                      type: boolean
                    superUsers:
                      description: The user names that may do everything, such as `CN=admin` for a certificate or `admin` for a password. If omitted, only the nodes and the operator may.
                      items:
                        type: string
                      maxItems: 64
                      type: array
                  type: object
                autoscaling:
                  description: Lets the operator change `brokers` to match the load. Leave `brokers` out of your manifest, because every apply would reset the number. If omitted, the number of brokers stays as it is. This feature is a preview.
                  properties:
                    dryRun:
                      default: false
                      description: If true, the autoscaler reports its decisions but does not change `brokers`.
                      type: boolean
                    maxBrokers:
                      description: The largest number of brokers that the autoscaler chooses.
                      format: int32
                      maximum: 100
                      minimum: 1
                      type: integer
                    minBrokers:
                      description: The smallest number of brokers that the autoscaler chooses. If omitted, the previous minimum stays in effect. If autoscaling is added to an existing cluster without this field, the minimum is the current number of brokers.
                      format: int32
                      maximum: 100
                      minimum: 1
                      type: integer
                    scaleInStabilizationSeconds:
                      description: Sets how long fewer brokers must be sufficient before the autoscaler removes any. If omitted, it is between 30 minutes and 8 hours, depending on how long moving replicas takes.
                      format: int32
                      maximum: 604800
                      minimum: 0
                      type: integer
                    scaleOutStabilizationSeconds:
                      description: Sets how long the load must require more brokers before the autoscaler adds any. If omitted, it is between 15 seconds and 5 minutes, depending on how long moving replicas takes.
                      format: int32
                      maximum: 3600
                      minimum: 0
                      type: integer
                    targetBytesPerSecondPerBroker:
                      description: The target for the bytes per second that clients write to and read from each broker, as a Kubernetes quantity such as `50Mi`. If omitted, the brokers' saturation alone limits their traffic.
                      maxLength: 32
                      maximum: 999999999999999
                      minimum: 1
                      pattern: "^[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?$"
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: must be a size such as 10Gi or 500M
                          rule: type(self) in [type(0)] || isQuantity(self)
                    targetCpuPercent:
                      description: The target for the average CPU use of the brokers, in percent of their CPU limit, or of their request if they have no limit. If omitted, the brokers' saturation alone limits their CPU use.
                      format: int32
                      maximum: 1000
                      minimum: 1
                      type: integer
                    targetDiskPercent:
                      default: 80
                      description: The target for the average disk use of the brokers, in percent of their volumes. Brokers are added before the disks exceed it.
                      format: int32
                      maximum: 90
                      minimum: 1
                      type: integer
                  required:
                    - maxBrokers
                  type: object
                  x-kubernetes-validations:
                    - message: minBrokers is more than maxBrokers. Lower minBrokers, or raise maxBrokers.
                      rule: "!has(self.minBrokers) || self.minBrokers <= self.maxBrokers"
                balance:
                  default: {}
                  description: Configures how the operator moves replicas between brokers.
                  properties:
                    maxMovesInFlight:
                      description: The largest number of partitions that are copied at the same time. By default, it grows with the number of brokers.
                      format: int32
                      maximum: 10000
                      minimum: 1
                      type: integer
                    mode:
                      default: Auto
                      description: Selects what the operator does when the load of the brokers is uneven. `Auto` moves replicas. `Approve` shows a plan in `status.plan` and carries it out when the annotation `dohle.dev/approve` contains its id. `Disabled` does nothing. In every mode, the operator moves replicas to drain a broker, to change a replication factor, to satisfy racks and to relieve a full disk.
                      enum:
                        - Auto
                        - Approve
                        - Disabled
                      type: string
                    networkBytesPerSecond:
                      default: "125M"
                      description: "The capacity of a broker's network in each direction. Only `throttle: Auto` uses it."
                      maxLength: 32
                      maximum: 999999999999999
                      minimum: 1
                      pattern: "^[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?$"
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: must be a size such as 10Gi or 500M
                          rule: type(self) in [type(0)] || isQuantity(self)
                    throttle:
                      default: Auto
                      description: Limits the bytes per second that each broker sends and receives for replicas that are being copied. `Auto` uses 80% of the part of `networkBytesPerSecond` that the busiest broker leaves free, but at least 20% of that broker's traffic and 1 MiB. `Disabled` sets no limit. The operator sets the throttle before it moves replicas and removes it afterwards. It does not change a cluster-wide throttle that an administrator has set.
                      maxLength: 32
                      maximum: 999999999999999
                      minimum: 1
                      pattern: "^(Auto|Disabled|[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?)$"
                      x-kubernetes-int-or-string: true
                    tolerancePercent:
                      default: 10
                      description: Sets how far a broker's replicas, bytes, traffic and leaders may differ from the mean of all brokers.
                      format: int32
                      maximum: 100
                      minimum: 1
                      type: integer
                  type: object
                brokers:
                  description: The number of brokers. New brokers receive their share of the replicas. When you lower the number, the operator drains and removes the highest ids of the largest zones, or those that the annotation `dohle.dev/remove-brokers` lists (`1,4`). It refuses to do so while a topic has more replicas than the remaining brokers. If omitted, the cluster keeps its brokers, and the operator writes their number into this field for the scale subresource. A new cluster with autoscaling starts with `autoscaling.minBrokers`.
                  format: int32
                  maximum: 100
                  minimum: 1
                  type: integer
                certificates:
                  default: {}
                  description: Configures the certificates that the operator issues. This feature is a preview.
                  properties:
                    clientGraceSeconds:
                      default: 1209600
                      description: The time that clients get to load a new cluster CA before the brokers use it, and to load their new certificates before the brokers stop trusting the old clients CA.
                      format: int32
                      maximum: 946080000
                      minimum: 0
                      type: integer
                    clientsCa:
                      default: {}
                      description: The authority that signs the certificates of Users.
                      properties:
                        secretName:
                          description: A Secret with the certificate (`tls.crt`) and the key (`tls.key`) of your own authority. If omitted, the operator creates and replaces the authority.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                            - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                        validitySeconds:
                          default: 157680000
                          description: The lifetime of an authority that the operator creates.
                          format: int32
                          maximum: 946080000
                          minimum: 10
                          type: integer
                      type: object
                    clusterCa:
                      default: {}
                      description: The authority of the nodes, the listeners and the operator.
                      properties:
                        secretName:
                          description: A Secret with the certificate (`tls.crt`) and the key (`tls.key`) of your own authority. If omitted, the operator creates and replaces the authority.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                            - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                        validitySeconds:
                          default: 157680000
                          description: The lifetime of an authority that the operator creates.
                          format: int32
                          maximum: 946080000
                          minimum: 10
                          type: integer
                      type: object
                    renewAtPercent:
                      default: 67
                      description: The operator renews a certificate or replaces an authority when this percentage of its lifetime has passed.
                      format: int32
                      maximum: 90
                      minimum: 10
                      type: integer
                    validitySeconds:
                      default: 7776000
                      description: The lifetime of the certificates of the nodes, the listeners, the operator and Users.
                      format: int32
                      maximum: 946080000
                      minimum: 10
                      type: integer
                  type: object
                config:
                  description: Kafka's broker properties, as in `server.properties`. An unknown key causes the condition `UnknownConfig` and no restart. A key that you remove returns to its default, unless the default would reduce retention or replication. In that case the previous value stays in effect until you set another one, and the condition `DiffersFromSpec` reports it. A change causes a rolling restart, unless the brokers can apply it while they run.
                  maxProperties: 256
                  properties:
                    advertised.listeners:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: advertised.listeners must not be set in spec.config. Use spec.listeners instead.
                          rule: "false"
                    authorizer.class.name:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: authorizer.class.name must not be set in spec.config. Use spec.authorization instead.
                          rule: "false"
                    broker.id:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: broker.id must not be set in spec.config. The operator assigns the ids and roles of the brokers.
                          rule: "false"
                    broker.rack:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: broker.rack must not be set in spec.config. Use spec.rack.topologyKey instead.
                          rule: "false"
                    config.providers:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: config.providers must not be set in spec.config. Use authentication.custom.secretNames of a listener instead.
                          rule: "false"
                    controller.listener.names:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: controller.listener.names must not be set in spec.config. The operator manages the metadata quorum.
                          rule: "false"
                    controller.quorum.auto.join.enable:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: controller.quorum.auto.join.enable must not be set in spec.config. The operator manages the metadata quorum.
                          rule: "false"
                    controller.quorum.bootstrap.servers:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: controller.quorum.bootstrap.servers must not be set in spec.config. The operator manages the metadata quorum.
                          rule: "false"
                    controller.quorum.voters:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: controller.quorum.voters must not be set in spec.config. The operator manages the metadata quorum.
                          rule: "false"
                    cordoned.log.dirs:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: cordoned.log.dirs must not be set in spec.config. Use spec.storage.volumes instead.
                          rule: "false"
                    dohle.cluster.id:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: dohle.cluster.id must not be set in spec.config. The operator manages the metadata quorum.
                          rule: "false"
                    dohle.initial.controllers:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: dohle.initial.controllers must not be set in spec.config. The operator manages the metadata quorum.
                          rule: "false"
                    dohle.quorum.recovery.file:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: dohle.quorum.recovery.file must not be set in spec.config. The operator manages the metadata quorum.
                          rule: "false"
                    early.start.listeners:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: early.start.listeners must not be set in spec.config. Use spec.listeners instead.
                          rule: "false"
                    inter.broker.listener.name:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: inter.broker.listener.name must not be set in spec.config. Use spec.listeners instead.
                          rule: "false"
                    listener.security.protocol.map:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: listener.security.protocol.map must not be set in spec.config. Use spec.listeners instead.
                          rule: "false"
                    listeners:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: listeners must not be set in spec.config. Use spec.listeners instead.
                          rule: "false"
                    log.dir:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: log.dir must not be set in spec.config. Use spec.storage.volumes instead.
                          rule: "false"
                    log.dirs:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: log.dirs must not be set in spec.config. Use spec.storage.volumes instead.
                          rule: "false"
                    metadata.log.dir:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: metadata.log.dir must not be set in spec.config. Use spec.storage.volumes instead.
                          rule: "false"
                    metrics.host:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: metrics.host must not be set in spec.config. Every broker serves its metrics and probes on port 9404.
                          rule: "false"
                    metrics.port:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: metrics.port must not be set in spec.config. Every broker serves its metrics and probes on port 9404.
                          rule: "false"
                    node.id:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: node.id must not be set in spec.config. The operator assigns the ids and roles of the brokers.
                          rule: "false"
                    process.roles:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: process.roles must not be set in spec.config. The operator assigns the ids and roles of the brokers.
                          rule: "false"
                    security.inter.broker.protocol:
                      description: This key must not be set.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: security.inter.broker.protocol must not be set in spec.config. Use spec.listeners instead.
                          rule: "false"
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                controllers:
                  description: Configures the voters of the metadata quorum. This feature is a preview.
                  properties:
                    mode:
                      description: With `Combined`, some of the brokers vote. With `Dedicated`, the quorum runs on separate nodes, named `NAME-controller-1000` and upwards. When you change the mode, the operator moves the quorum and restarts the brokers in their new role. If omitted, the mode stays as it is.
                      enum:
                        - Combined
                        - Dedicated
                      type: string
                    podTemplate:
                      description: Configures the Pods of dedicated controllers. If omitted, they use `spec.podTemplate`.
                      properties:
                        livenessProbe:
                          default: {}
                          description: Configures when Kubernetes restarts a node that does not respond. A change causes a rolling restart.
                          properties:
                            failureThreshold:
                              default: 6
                              description: The number of consecutive failures after which Kubernetes acts.
                              format: int32
                              maximum: 1000
                              minimum: 1
                              type: integer
                            periodSeconds:
                              default: 5
                              description: The interval between two probes.
                              format: int32
                              maximum: 3600
                              minimum: 1
                              type: integer
                            timeoutSeconds:
                              default: 3
                              description: The time after which a probe without a response fails.
                              format: int32
                              maximum: 3600
                              minimum: 1
                              type: integer
                          type: object
                        metadata:
                          description: Labels and annotations that the operator adds to the Pods.
                          properties:
                            annotations:
                              description: Additional annotations.
                              maxProperties: 64
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            labels:
                              additionalProperties:
                                x-kubernetes-int-or-string: true
                              description: Additional labels.
                              maxProperties: 64
                              type: object
                              x-kubernetes-validations:
                                - message: The label prefixes dohle.dev/ and app.kubernetes.io/ are reserved for the operator. Choose another prefix.
                                  rule: "self.all(k, !k.startsWith('dohle.dev/') && !k.startsWith('app.kubernetes.io/'))"
                          type: object
                        readinessProbe:
                          default: {}
                          description: Configures when Kubernetes removes a node from the Services. A change causes a rolling restart.
                          properties:
                            failureThreshold:
                              default: 6
                              description: The number of consecutive failures after which Kubernetes acts.
                              format: int32
                              maximum: 1000
                              minimum: 1
                              type: integer
                            periodSeconds:
                              default: 5
                              description: The interval between two probes.
                              format: int32
                              maximum: 3600
                              minimum: 1
                              type: integer
                            timeoutSeconds:
                              default: 3
                              description: The time after which a probe without a response fails.
                              format: int32
                              maximum: 3600
                              minimum: 1
                              type: integer
                          type: object
                        spec:
                          default: {}
                          description: The fields of a core/v1 PodSpec that you can set.
                          properties:
                            affinity:
                              description: The affinity of the Pods. If omitted, they prefer Nodes that run no other Pod of their role. A change causes a rolling restart.
                              properties:
                                nodeAffinity:
                                  properties:
                                    preferredDuringSchedulingIgnoredDuringExecution:
                                      items:
                                        properties:
                                          preference:
                                            properties:
                                              matchExpressions:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                        - Gt
                                                        - Lt
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                              matchFields:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                        - Gt
                                                        - Lt
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                            type: object
                                          weight:
                                            type: integer
                                        required:
                                          - weight
                                          - preference
                                        type: object
                                      type: array
                                    requiredDuringSchedulingIgnoredDuringExecution:
                                      properties:
                                        nodeSelectorTerms:
                                          items:
                                            properties:
                                              matchExpressions:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                        - Gt
                                                        - Lt
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                              matchFields:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                        - Gt
                                                        - Lt
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                            type: object
                                          type: array
                                      required:
                                        - nodeSelectorTerms
                                      type: object
                                  type: object
                                podAffinity:
                                  properties:
                                    preferredDuringSchedulingIgnoredDuringExecution:
                                      items:
                                        properties:
                                          podAffinityTerm:
                                            properties:
                                              labelSelector:
                                                properties:
                                                  matchExpressions:
                                                    items:
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          enum:
                                                            - In
                                                            - NotIn
                                                            - Exists
                                                            - DoesNotExist
                                                          type: string
                                                        values:
                                                          items:
                                                            type: string
                                                          type: array
                                                      required:
                                                        - key
                                                        - operator
                                                      type: object
                                                    type: array
                                                  matchLabels:
                                                    additionalProperties:
                                                      type: string
                                                    type: object
                                                type: object
                                              matchLabelKeys:
                                                items:
                                                  type: string
                                                type: array
                                              mismatchLabelKeys:
                                                items:
                                                  type: string
                                                type: array
                                              namespaceSelector:
                                                properties:
                                                  matchExpressions:
                                                    items:
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          enum:
                                                            - In
                                                            - NotIn
                                                            - Exists
                                                            - DoesNotExist
                                                          type: string
                                                        values:
                                                          items:
                                                            type: string
                                                          type: array
                                                      required:
                                                        - key
                                                        - operator
                                                      type: object
                                                    type: array
                                                  matchLabels:
                                                    additionalProperties:
                                                      type: string
                                                    type: object
                                                type: object
                                              namespaces:
                                                items:
                                                  type: string
                                                type: array
                                              topologyKey:
                                                type: string
                                            required:
                                              - topologyKey
                                            type: object
                                          weight:
                                            type: integer
                                        required:
                                          - weight
                                          - podAffinityTerm
                                        type: object
                                      type: array
                                    requiredDuringSchedulingIgnoredDuringExecution:
                                      items:
                                        properties:
                                          labelSelector:
                                            properties:
                                              matchExpressions:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                              matchLabels:
                                                additionalProperties:
                                                  type: string
                                                type: object
                                            type: object
                                          matchLabelKeys:
                                            items:
                                              type: string
                                            type: array
                                          mismatchLabelKeys:
                                            items:
                                              type: string
                                            type: array
                                          namespaceSelector:
                                            properties:
                                              matchExpressions:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                              matchLabels:
                                                additionalProperties:
                                                  type: string
                                                type: object
                                            type: object
                                          namespaces:
                                            items:
                                              type: string
                                            type: array
                                          topologyKey:
                                            type: string
                                        required:
                                          - topologyKey
                                        type: object
                                      type: array
                                  type: object
                                podAntiAffinity:
                                  properties:
                                    preferredDuringSchedulingIgnoredDuringExecution:
                                      items:
                                        properties:
                                          podAffinityTerm:
                                            properties:
                                              labelSelector:
                                                properties:
                                                  matchExpressions:
                                                    items:
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          enum:
                                                            - In
                                                            - NotIn
                                                            - Exists
                                                            - DoesNotExist
                                                          type: string
                                                        values:
                                                          items:
                                                            type: string
                                                          type: array
                                                      required:
                                                        - key
                                                        - operator
                                                      type: object
                                                    type: array
                                                  matchLabels:
                                                    additionalProperties:
                                                      type: string
                                                    type: object
                                                type: object
                                              matchLabelKeys:
                                                items:
                                                  type: string
                                                type: array
                                              mismatchLabelKeys:
                                                items:
                                                  type: string
                                                type: array
                                              namespaceSelector:
                                                properties:
                                                  matchExpressions:
                                                    items:
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          enum:
                                                            - In
                                                            - NotIn
                                                            - Exists
                                                            - DoesNotExist
                                                          type: string
                                                        values:
                                                          items:
                                                            type: string
                                                          type: array
                                                      required:
                                                        - key
                                                        - operator
                                                      type: object
                                                    type: array
                                                  matchLabels:
                                                    additionalProperties:
                                                      type: string
                                                    type: object
                                                type: object
                                              namespaces:
                                                items:
                                                  type: string
                                                type: array
                                              topologyKey:
                                                type: string
                                            required:
                                              - topologyKey
                                            type: object
                                          weight:
                                            type: integer
                                        required:
                                          - weight
                                          - podAffinityTerm
                                        type: object
                                      type: array
                                    requiredDuringSchedulingIgnoredDuringExecution:
                                      items:
                                        properties:
                                          labelSelector:
                                            properties:
                                              matchExpressions:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                              matchLabels:
                                                additionalProperties:
                                                  type: string
                                                type: object
                                            type: object
                                          matchLabelKeys:
                                            items:
                                              type: string
                                            type: array
                                          mismatchLabelKeys:
                                            items:
                                              type: string
                                            type: array
                                          namespaceSelector:
                                            properties:
                                              matchExpressions:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                              matchLabels:
                                                additionalProperties:
                                                  type: string
                                                type: object
                                            type: object
                                          namespaces:
                                            items:
                                              type: string
                                            type: array
                                          topologyKey:
                                            type: string
                                        required:
                                          - topologyKey
                                        type: object
                                      type: array
                                  type: object
                              type: object
                            containers:
                              description: The container named `broker` adds `env`, `envFrom`, `volumeMounts` and `securityContext` to the node's own container. All other containers are sidecars. A change restarts one node first, and the others after its trial.
                              items:
                                properties:
                                  args:
                                    items:
                                      type: string
                                    type: array
                                  command:
                                    items:
                                      type: string
                                    type: array
                                  env:
                                    items:
                                      properties:
                                        name:
                                          type: string
                                        value:
                                          type: string
                                        valueFrom:
                                          properties:
                                            configMapKeyRef:
                                              properties:
                                                key:
                                                  type: string
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                              required:
                                                - key
                                              type: object
                                            fieldRef:
                                              properties:
                                                apiVersion:
                                                  type: string
                                                fieldPath:
                                                  type: string
                                              required:
                                                - fieldPath
                                              type: object
                                            fileKeyRef:
                                              properties:
                                                key:
                                                  type: string
                                                optional:
                                                  type: boolean
                                                path:
                                                  type: string
                                                volumeName:
                                                  type: string
                                              required:
                                                - key
                                                - path
                                                - volumeName
                                              type: object
                                            resourceFieldRef:
                                              properties:
                                                containerName:
                                                  type: string
                                                divisor:
                                                  pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                                  x-kubernetes-preserve-unknown-fields: true
                                                resource:
                                                  type: string
                                              required:
                                                - resource
                                              type: object
                                            secretKeyRef:
                                              properties:
                                                key:
                                                  type: string
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                              required:
                                                - key
                                              type: object
                                          type: object
                                      required:
                                        - name
                                      type: object
                                    type: array
                                  envFrom:
                                    items:
                                      properties:
                                        configMapRef:
                                          properties:
                                            name:
                                              type: string
                                            optional:
                                              type: boolean
                                          type: object
                                        prefix:
                                          type: string
                                        secretRef:
                                          properties:
                                            name:
                                              type: string
                                            optional:
                                              type: boolean
                                          type: object
                                      type: object
                                    type: array
                                  image:
                                    type: string
                                  imagePullPolicy:
                                    enum:
                                      - Always
                                      - IfNotPresent
                                      - Never
                                    type: string
                                  lifecycle:
                                    properties:
                                      postStart:
                                        properties:
                                          exec:
                                            properties:
                                              command:
                                                items:
                                                  type: string
                                                type: array
                                            type: object
                                          httpGet:
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                items:
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                                  required:
                                                    - name
                                                    - value
                                                  type: object
                                                type: array
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                                type: string
                                            required:
                                              - port
                                            type: object
                                          sleep:
                                            properties:
                                              seconds:
                                                type: integer
                                            required:
                                              - seconds
                                            type: object
                                          tcpSocket:
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                            required:
                                              - port
                                            type: object
                                        type: object
                                      preStop:
                                        properties:
                                          exec:
                                            properties:
                                              command:
                                                items:
                                                  type: string
                                                type: array
                                            type: object
                                          httpGet:
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                items:
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                                  required:
                                                    - name
                                                    - value
                                                  type: object
                                                type: array
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                                type: string
                                            required:
                                              - port
                                            type: object
                                          sleep:
                                            properties:
                                              seconds:
                                                type: integer
                                            required:
                                              - seconds
                                            type: object
                                          tcpSocket:
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                            required:
                                              - port
                                            type: object
                                        type: object
                                      stopSignal:
                                        type: string
                                    type: object
                                  livenessProbe:
                                    properties:
                                      exec:
                                        properties:
                                          command:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      failureThreshold:
                                        type: integer
                                      grpc:
                                        properties:
                                          port:
                                            type: integer
                                          service:
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      httpGet:
                                        properties:
                                          host:
                                            type: string
                                          httpHeaders:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                              required:
                                                - name
                                                - value
                                              type: object
                                            type: array
                                          path:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                          scheme:
                                            enum:
                                              - HTTP
                                              - HTTPS
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      initialDelaySeconds:
                                        type: integer
                                      periodSeconds:
                                        type: integer
                                      successThreshold:
                                        type: integer
                                      tcpSocket:
                                        properties:
                                          host:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                        required:
                                          - port
                                        type: object
                                      terminationGracePeriodSeconds:
                                        type: integer
                                      timeoutSeconds:
                                        type: integer
                                    type: object
                                  name:
                                    type: string
                                  ports:
                                    items:
                                      properties:
                                        containerPort:
                                          type: integer
                                        hostIP:
                                          type: string
                                        hostPort:
                                          type: integer
                                        name:
                                          type: string
                                        protocol:
                                          enum:
                                            - TCP
                                            - UDP
                                            - SCTP
                                          type: string
                                      required:
                                        - containerPort
                                      type: object
                                    type: array
                                  readinessProbe:
                                    properties:
                                      exec:
                                        properties:
                                          command:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      failureThreshold:
                                        type: integer
                                      grpc:
                                        properties:
                                          port:
                                            type: integer
                                          service:
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      httpGet:
                                        properties:
                                          host:
                                            type: string
                                          httpHeaders:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                              required:
                                                - name
                                                - value
                                              type: object
                                            type: array
                                          path:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                          scheme:
                                            enum:
                                              - HTTP
                                              - HTTPS
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      initialDelaySeconds:
                                        type: integer
                                      periodSeconds:
                                        type: integer
                                      successThreshold:
                                        type: integer
                                      tcpSocket:
                                        properties:
                                          host:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                        required:
                                          - port
                                        type: object
                                      terminationGracePeriodSeconds:
                                        type: integer
                                      timeoutSeconds:
                                        type: integer
                                    type: object
                                  resizePolicy:
                                    items:
                                      properties:
                                        resourceName:
                                          type: string
                                        restartPolicy:
                                          type: string
                                      required:
                                        - resourceName
                                        - restartPolicy
                                      type: object
                                    type: array
                                  resources:
                                    properties:
                                      claims:
                                        items:
                                          properties:
                                            name:
                                              type: string
                                            request:
                                              type: string
                                          required:
                                            - name
                                          type: object
                                        type: array
                                      limits:
                                        additionalProperties:
                                          pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                          x-kubernetes-preserve-unknown-fields: true
                                        type: object
                                      requests:
                                        additionalProperties:
                                          pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                          x-kubernetes-preserve-unknown-fields: true
                                        type: object
                                    type: object
                                  restartPolicy:
                                    type: string
                                  restartPolicyRules:
                                    items:
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                    type: array
                                  securityContext:
                                    properties:
                                      allowPrivilegeEscalation:
                                        type: boolean
                                      appArmorProfile:
                                        properties:
                                          localhostProfile:
                                            type: string
                                          type:
                                            enum:
                                              - RuntimeDefault
                                              - Localhost
                                              - Unconfined
                                            type: string
                                        required:
                                          - type
                                        type: object
                                      capabilities:
                                        properties:
                                          add:
                                            items:
                                              type: string
                                            type: array
                                          drop:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      privileged:
                                        type: boolean
                                      procMount:
                                        type: string
                                      readOnlyRootFilesystem:
                                        type: boolean
                                      runAsGroup:
                                        type: integer
                                      runAsNonRoot:
                                        type: boolean
                                      runAsUser:
                                        type: integer
                                      seLinuxOptions:
                                        properties:
                                          level:
                                            type: string
                                          role:
                                            type: string
                                          type:
                                            type: string
                                          user:
                                            type: string
                                        type: object
                                      seccompProfile:
                                        properties:
                                          localhostProfile:
                                            type: string
                                          type:
                                            enum:
                                              - RuntimeDefault
                                              - Localhost
                                              - Unconfined
                                            type: string
                                        required:
                                          - type
                                        type: object
                                      windowsOptions:
                                        type: object
                                        x-kubernetes-preserve-unknown-fields: true
                                    type: object
                                  startupProbe:
                                    properties:
                                      exec:
                                        properties:
                                          command:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      failureThreshold:
                                        type: integer
                                      grpc:
                                        properties:
                                          port:
                                            type: integer
                                          service:
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      httpGet:
                                        properties:
                                          host:
                                            type: string
                                          httpHeaders:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                              required:
                                                - name
                                                - value
                                              type: object
                                            type: array
                                          path:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                          scheme:
                                            enum:
                                              - HTTP
                                              - HTTPS
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      initialDelaySeconds:
                                        type: integer
                                      periodSeconds:
                                        type: integer
                                      successThreshold:
                                        type: integer
                                      tcpSocket:
                                        properties:
                                          host:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                        required:
                                          - port
                                        type: object
                                      terminationGracePeriodSeconds:
                                        type: integer
                                      timeoutSeconds:
                                        type: integer
                                    type: object
                                  stdin:
                                    type: boolean
                                  stdinOnce:
                                    type: boolean
                                  terminationMessagePath:
                                    type: string
                                  terminationMessagePolicy:
                                    type: string
                                  tty:
                                    type: boolean
                                  volumeDevices:
                                    items:
                                      properties:
                                        devicePath:
                                          type: string
                                        name:
                                          type: string
                                      required:
                                        - name
                                        - devicePath
                                      type: object
                                    type: array
                                  volumeMounts:
                                    items:
                                      properties:
                                        mountPath:
                                          type: string
                                        mountPropagation:
                                          type: string
                                        name:
                                          type: string
                                        readOnly:
                                          type: boolean
                                        recursiveReadOnly:
                                          type: string
                                        subPath:
                                          type: string
                                        subPathExpr:
                                          type: string
                                      required:
                                        - name
                                        - mountPath
                                      type: object
                                    type: array
                                  workingDir:
                                    type: string
                                required:
                                  - name
                                type: object
                              type: array
                            initContainers:
                              description: Additional init containers. A change restarts one node first, and the others after its trial.
                              items:
                                properties:
                                  args:
                                    items:
                                      type: string
                                    type: array
                                  command:
                                    items:
                                      type: string
                                    type: array
                                  env:
                                    items:
                                      properties:
                                        name:
                                          type: string
                                        value:
                                          type: string
                                        valueFrom:
                                          properties:
                                            configMapKeyRef:
                                              properties:
                                                key:
                                                  type: string
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                              required:
                                                - key
                                              type: object
                                            fieldRef:
                                              properties:
                                                apiVersion:
                                                  type: string
                                                fieldPath:
                                                  type: string
                                              required:
                                                - fieldPath
                                              type: object
                                            fileKeyRef:
                                              properties:
                                                key:
                                                  type: string
                                                optional:
                                                  type: boolean
                                                path:
                                                  type: string
                                                volumeName:
                                                  type: string
                                              required:
                                                - key
                                                - path
                                                - volumeName
                                              type: object
                                            resourceFieldRef:
                                              properties:
                                                containerName:
                                                  type: string
                                                divisor:
                                                  pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                                  x-kubernetes-preserve-unknown-fields: true
                                                resource:
                                                  type: string
                                              required:
                                                - resource
                                              type: object
                                            secretKeyRef:
                                              properties:
                                                key:
                                                  type: string
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                              required:
                                                - key
                                              type: object
                                          type: object
                                      required:
                                        - name
                                      type: object
                                    type: array
                                  envFrom:
                                    items:
                                      properties:
                                        configMapRef:
                                          properties:
                                            name:
                                              type: string
                                            optional:
                                              type: boolean
                                          type: object
                                        prefix:
                                          type: string
                                        secretRef:
                                          properties:
                                            name:
                                              type: string
                                            optional:
                                              type: boolean
                                          type: object
                                      type: object
                                    type: array
                                  image:
                                    type: string
                                  imagePullPolicy:
                                    enum:
                                      - Always
                                      - IfNotPresent
                                      - Never
                                    type: string
                                  lifecycle:
                                    properties:
                                      postStart:
                                        properties:
                                          exec:
                                            properties:
                                              command:
                                                items:
                                                  type: string
                                                type: array
                                            type: object
                                          httpGet:
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                items:
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                                  required:
                                                    - name
                                                    - value
                                                  type: object
                                                type: array
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                                type: string
                                            required:
                                              - port
                                            type: object
                                          sleep:
                                            properties:
                                              seconds:
                                                type: integer
                                            required:
                                              - seconds
                                            type: object
                                          tcpSocket:
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                            required:
                                              - port
                                            type: object
                                        type: object
                                      preStop:
                                        properties:
                                          exec:
                                            properties:
                                              command:
                                                items:
                                                  type: string
                                                type: array
                                            type: object
                                          httpGet:
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                items:
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                                  required:
                                                    - name
                                                    - value
                                                  type: object
                                                type: array
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                                type: string
                                            required:
                                              - port
                                            type: object
                                          sleep:
                                            properties:
                                              seconds:
                                                type: integer
                                            required:
                                              - seconds
                                            type: object
                                          tcpSocket:
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                            required:
                                              - port
                                            type: object
                                        type: object
                                      stopSignal:
                                        type: string
                                    type: object
                                  livenessProbe:
                                    properties:
                                      exec:
                                        properties:
                                          command:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      failureThreshold:
                                        type: integer
                                      grpc:
                                        properties:
                                          port:
                                            type: integer
                                          service:
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      httpGet:
                                        properties:
                                          host:
                                            type: string
                                          httpHeaders:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                              required:
                                                - name
                                                - value
                                              type: object
                                            type: array
                                          path:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                          scheme:
                                            enum:
                                              - HTTP
                                              - HTTPS
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      initialDelaySeconds:
                                        type: integer
                                      periodSeconds:
                                        type: integer
                                      successThreshold:
                                        type: integer
                                      tcpSocket:
                                        properties:
                                          host:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                        required:
                                          - port
                                        type: object
                                      terminationGracePeriodSeconds:
                                        type: integer
                                      timeoutSeconds:
                                        type: integer
                                    type: object
                                  name:
                                    type: string
                                  ports:
                                    items:
                                      properties:
                                        containerPort:
                                          type: integer
                                        hostIP:
                                          type: string
                                        hostPort:
                                          type: integer
                                        name:
                                          type: string
                                        protocol:
                                          enum:
                                            - TCP
                                            - UDP
                                            - SCTP
                                          type: string
                                      required:
                                        - containerPort
                                      type: object
                                    type: array
                                  readinessProbe:
                                    properties:
                                      exec:
                                        properties:
                                          command:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      failureThreshold:
                                        type: integer
                                      grpc:
                                        properties:
                                          port:
                                            type: integer
                                          service:
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      httpGet:
                                        properties:
                                          host:
                                            type: string
                                          httpHeaders:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                              required:
                                                - name
                                                - value
                                              type: object
                                            type: array
                                          path:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                          scheme:
                                            enum:
                                              - HTTP
                                              - HTTPS
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      initialDelaySeconds:
                                        type: integer
                                      periodSeconds:
                                        type: integer
                                      successThreshold:
                                        type: integer
                                      tcpSocket:
                                        properties:
                                          host:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                        required:
                                          - port
                                        type: object
                                      terminationGracePeriodSeconds:
                                        type: integer
                                      timeoutSeconds:
                                        type: integer
                                    type: object
                                  resizePolicy:
                                    items:
                                      properties:
                                        resourceName:
                                          type: string
                                        restartPolicy:
                                          type: string
                                      required:
                                        - resourceName
                                        - restartPolicy
                                      type: object
                                    type: array
                                  resources:
                                    properties:
                                      claims:
                                        items:
                                          properties:
                                            name:
                                              type: string
                                            request:
                                              type: string
                                          required:
                                            - name
                                          type: object
                                        type: array
                                      limits:
                                        additionalProperties:
                                          pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                          x-kubernetes-preserve-unknown-fields: true
                                        type: object
                                      requests:
                                        additionalProperties:
                                          pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                          x-kubernetes-preserve-unknown-fields: true
                                        type: object
                                    type: object
                                  restartPolicy:
                                    type: string
                                  restartPolicyRules:
                                    items:
                                      type: object
                                      x-kubernetes-preserve-unknown-fields: true
                                    type: array
                                  securityContext:
                                    properties:
                                      allowPrivilegeEscalation:
                                        type: boolean
                                      appArmorProfile:
                                        properties:
                                          localhostProfile:
                                            type: string
                                          type:
                                            enum:
                                              - RuntimeDefault
                                              - Localhost
                                              - Unconfined
                                            type: string
                                        required:
                                          - type
                                        type: object
                                      capabilities:
                                        properties:
                                          add:
                                            items:
                                              type: string
                                            type: array
                                          drop:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      privileged:
                                        type: boolean
                                      procMount:
                                        type: string
                                      readOnlyRootFilesystem:
                                        type: boolean
                                      runAsGroup:
                                        type: integer
                                      runAsNonRoot:
                                        type: boolean
                                      runAsUser:
                                        type: integer
                                      seLinuxOptions:
                                        properties:
                                          level:
                                            type: string
                                          role:
                                            type: string
                                          type:
                                            type: string
                                          user:
                                            type: string
                                        type: object
                                      seccompProfile:
                                        properties:
                                          localhostProfile:
                                            type: string
                                          type:
                                            enum:
                                              - RuntimeDefault
                                              - Localhost
                                              - Unconfined
                                            type: string
                                        required:
                                          - type
                                        type: object
                                      windowsOptions:
                                        type: object
                                        x-kubernetes-preserve-unknown-fields: true
                                    type: object
                                  startupProbe:
                                    properties:
                                      exec:
                                        properties:
                                          command:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      failureThreshold:
                                        type: integer
                                      grpc:
                                        properties:
                                          port:
                                            type: integer
                                          service:
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      httpGet:
                                        properties:
                                          host:
                                            type: string
                                          httpHeaders:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                              required:
                                                - name
                                                - value
                                              type: object
                                            type: array
                                          path:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                          scheme:
                                            enum:
                                              - HTTP
                                              - HTTPS
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      initialDelaySeconds:
                                        type: integer
                                      periodSeconds:
                                        type: integer
                                      successThreshold:
                                        type: integer
                                      tcpSocket:
                                        properties:
                                          host:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                        required:
                                          - port
                                        type: object
                                      terminationGracePeriodSeconds:
                                        type: integer
                                      timeoutSeconds:
                                        type: integer
                                    type: object
                                  stdin:
                                    type: boolean
                                  stdinOnce:
                                    type: boolean
                                  terminationMessagePath:
                                    type: string
                                  terminationMessagePolicy:
                                    type: string
                                  tty:
                                    type: boolean
                                  volumeDevices:
                                    items:
                                      properties:
                                        devicePath:
                                          type: string
                                        name:
                                          type: string
                                      required:
                                        - name
                                        - devicePath
                                      type: object
                                    type: array
                                  volumeMounts:
                                    items:
                                      properties:
                                        mountPath:
                                          type: string
                                        mountPropagation:
                                          type: string
                                        name:
                                          type: string
                                        readOnly:
                                          type: boolean
                                        recursiveReadOnly:
                                          type: string
                                        subPath:
                                          type: string
                                        subPathExpr:
                                          type: string
                                      required:
                                        - name
                                        - mountPath
                                      type: object
                                    type: array
                                  workingDir:
                                    type: string
                                required:
                                  - name
                                type: object
                              type: array
                            nodeSelector:
                              description: The labels that the Node of a Pod must have. If omitted, any Node qualifies. A change causes a rolling restart.
                              maxProperties: 64
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            priorityClassName:
                              description: The PriorityClass of the Pods. If omitted, they have the default priority. A change causes a rolling restart.
                              maxLength: 253
                              type: string
                            securityContext:
                              description: The operator merges these settings into its own. A change restarts one node first, and the others after its trial.
                              properties:
                                appArmorProfile:
                                  properties:
                                    localhostProfile:
                                      type: string
                                    type:
                                      enum:
                                        - RuntimeDefault
                                        - Localhost
                                        - Unconfined
                                      type: string
                                  required:
                                    - type
                                  type: object
                                fsGroup:
                                  type: integer
                                fsGroupChangePolicy:
                                  type: string
                                runAsGroup:
                                  type: integer
                                runAsNonRoot:
                                  type: boolean
                                runAsUser:
                                  type: integer
                                seLinuxChangePolicy:
                                  type: string
                                seLinuxOptions:
                                  properties:
                                    level:
                                      type: string
                                    role:
                                      type: string
                                    type:
                                      type: string
                                    user:
                                      type: string
                                  type: object
                                seccompProfile:
                                  properties:
                                    localhostProfile:
                                      type: string
                                    type:
                                      enum:
                                        - RuntimeDefault
                                        - Localhost
                                        - Unconfined
                                      type: string
                                  required:
                                    - type
                                  type: object
                                supplementalGroups:
                                  items:
                                    type: integer
                                  type: array
                                supplementalGroupsPolicy:
                                  type: string
                                sysctls:
                                  items:
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                    required:
                                      - name
                                      - value
                                    type: object
                                  type: array
                                windowsOptions:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                              type: object
                            terminationGracePeriodSeconds:
                              default: 60
                              description: Sets how long a node may take to shut down before it is killed. A change causes a rolling restart.
                              format: int32
                              maximum: 3600
                              minimum: 1
                              type: integer
                            tolerations:
                              description: The taints that the Pods tolerate. A change causes a rolling restart.
                              items:
                                properties:
                                  effect:
                                    enum:
                                      - ""
                                      - NoSchedule
                                      - PreferNoSchedule
                                      - NoExecute
                                    type: string
                                  key:
                                    type: string
                                  operator:
                                    enum:
                                      - ""
                                      - Exists
                                      - Equal
                                      - Lt
                                      - Gt
                                    type: string
                                  tolerationSeconds:
                                    type: integer
                                  value:
                                    type: string
                                type: object
                              maxItems: 64
                              type: array
                            topologySpreadConstraints:
                              description: Spreads the Pods. If omitted, they prefer different racks, or else different zones. A change causes a rolling restart.
                              items:
                                properties:
                                  labelSelector:
                                    properties:
                                      matchExpressions:
                                        items:
                                          properties:
                                            key:
                                              type: string
                                            operator:
                                              enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                              type: string
                                            values:
                                              items:
                                                type: string
                                              type: array
                                          required:
                                            - key
                                            - operator
                                          type: object
                                        type: array
                                      matchLabels:
                                        additionalProperties:
                                          type: string
                                        type: object
                                    type: object
                                  matchLabelKeys:
                                    items:
                                      type: string
                                    type: array
                                  maxSkew:
                                    type: integer
                                  minDomains:
                                    type: integer
                                  nodeAffinityPolicy:
                                    enum:
                                      - Honor
                                      - Ignore
                                    type: string
                                  nodeTaintsPolicy:
                                    enum:
                                      - Honor
                                      - Ignore
                                    type: string
                                  topologyKey:
                                    type: string
                                  whenUnsatisfiable:
                                    enum:
                                      - DoNotSchedule
                                      - ScheduleAnyway
                                    type: string
                                required:
                                  - maxSkew
                                  - topologyKey
                                  - whenUnsatisfiable
                                type: object
                              maxItems: 16
                              type: array
                            volumes:
                              description: Additional volumes. A change restarts one node first, and the others after its trial.
                              items:
                                properties:
                                  awsElasticBlockStore:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  azureDisk:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  azureFile:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  cephfs:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  cinder:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  configMap:
                                    properties:
                                      defaultMode:
                                        type: integer
                                      items:
                                        items:
                                          properties:
                                            key:
                                              type: string
                                            mode:
                                              type: integer
                                            path:
                                              type: string
                                          required:
                                            - key
                                            - path
                                          type: object
                                        type: array
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                                    type: object
                                  csi:
                                    properties:
                                      driver:
                                        type: string
                                      fsType:
                                        type: string
                                      nodePublishSecretRef:
                                        properties:
                                          name:
                                            type: string
                                        type: object
                                      readOnly:
                                        type: boolean
                                      volumeAttributes:
                                        additionalProperties:
                                          type: string
                                        type: object
                                    required:
                                      - driver
                                    type: object
                                  downwardAPI:
                                    properties:
                                      defaultMode:
                                        type: integer
                                      items:
                                        items:
                                          properties:
                                            fieldRef:
                                              properties:
                                                apiVersion:
                                                  type: string
                                                fieldPath:
                                                  type: string
                                              required:
                                                - fieldPath
                                              type: object
                                            mode:
                                              type: integer
                                            path:
                                              type: string
                                            resourceFieldRef:
                                              properties:
                                                containerName:
                                                  type: string
                                                divisor:
                                                  pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                                  x-kubernetes-preserve-unknown-fields: true
                                                resource:
                                                  type: string
                                              required:
                                                - resource
                                              type: object
                                          required:
                                            - path
                                          type: object
                                        type: array
                                    type: object
                                  emptyDir:
                                    properties:
                                      medium:
                                        type: string
                                      sizeLimit:
                                        pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                        x-kubernetes-preserve-unknown-fields: true
                                    type: object
                                  ephemeral:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  fc:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  flexVolume:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  flocker:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  gcePersistentDisk:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  gitRepo:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  glusterfs:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  hostPath:
                                    properties:
                                      path:
                                        type: string
                                      type:
                                        type: string
                                    required:
                                      - path
                                    type: object
                                  image:
                                    properties:
                                      pullPolicy:
                                        type: string
                                      reference:
                                        type: string
                                    type: object
                                  iscsi:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  name:
                                    type: string
                                  nfs:
                                    properties:
                                      path:
                                        type: string
                                      readOnly:
                                        type: boolean
                                      server:
                                        type: string
                                    required:
                                      - server
                                      - path
                                    type: object
                                  persistentVolumeClaim:
                                    properties:
                                      claimName:
                                        type: string
                                      readOnly:
                                        type: boolean
                                    required:
                                      - claimName
                                    type: object
                                  photonPersistentDisk:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  portworxVolume:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  projected:
                                    properties:
                                      defaultMode:
                                        type: integer
                                      sources:
                                        items:
                                          properties:
                                            clusterTrustBundle:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                            configMap:
                                              properties:
                                                items:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      mode:
                                                        type: integer
                                                      path:
                                                        type: string
                                                    required:
                                                      - key
                                                      - path
                                                    type: object
                                                  type: array
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                              type: object
                                            downwardAPI:
                                              properties:
                                                items:
                                                  items:
                                                    properties:
                                                      fieldRef:
                                                        properties:
                                                          apiVersion:
                                                            type: string
                                                          fieldPath:
                                                            type: string
                                                        required:
                                                          - fieldPath
                                                        type: object
                                                      mode:
                                                        type: integer
                                                      path:
                                                        type: string
                                                      resourceFieldRef:
                                                        properties:
                                                          containerName:
                                                            type: string
                                                          divisor:
                                                            pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                                            x-kubernetes-preserve-unknown-fields: true
                                                          resource:
                                                            type: string
                                                        required:
                                                          - resource
                                                        type: object
                                                    required:
                                                      - path
                                                    type: object
                                                  type: array
                                              type: object
                                            podCertificate:
                                              type: object
                                              x-kubernetes-preserve-unknown-fields: true
                                            secret:
                                              properties:
                                                items:
                                                  items:
                                                    properties:
                                                      key:
                                                        type: string
                                                      mode:
                                                        type: integer
                                                      path:
                                                        type: string
                                                    required:
                                                      - key
                                                      - path
                                                    type: object
                                                  type: array
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                              type: object
                                            serviceAccountToken:
                                              properties:
                                                audience:
                                                  type: string
                                                expirationSeconds:
                                                  type: integer
                                                path:
                                                  type: string
                                              required:
                                                - path
                                              type: object
                                          type: object
                                        type: array
                                    type: object
                                  quobyte:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  rbd:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  scaleIO:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  secret:
                                    properties:
                                      defaultMode:
                                        type: integer
                                      items:
                                        items:
                                          properties:
                                            key:
                                              type: string
                                            mode:
                                              type: integer
                                            path:
                                              type: string
                                          required:
                                            - key
                                            - path
                                          type: object
                                        type: array
                                      optional:
                                        type: boolean
                                      secretName:
                                        type: string
                                    type: object
                                  storageos:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                  vsphereVolume:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                required:
                                  - name
                                type: object
                              type: array
                          type: object
                        trialSeconds:
                          default: 30
                          description: Sets how long the first Pod with a changed template must stay ready before the operator restarts the other Pods.
                          format: int32
                          maximum: 3600
                          minimum: 0
                          type: integer
                        userIds:
                          description: With `Fixed`, the Pods run as user and group 65532 unless `spec` names other ids. With `Platform`, the operator sets no ids, as OpenShift requires. If omitted, the operator's default applies. A change restarts one node first, and the others after its trial.
                          enum:
                            - Fixed
                            - Platform
                          type: string
                      type: object
                    replicas:
                      description: The number of voters, which must be odd. You can change it while the cluster runs. If omitted, there is 1 voter among 1 or 2 brokers, 3 among 3 to 6 brokers, and 5 among more, unless a larger number was set before. Dedicated controllers start as 3 and keep their number.
                      format: int32
                      maximum: 9
                      minimum: 1
                      type: integer
                      x-kubernetes-validations:
                        - message: The number of voters must be odd, because an additional voter that makes it even tolerates no additional failure.
                          rule: self % 2 == 1
                    resources:
                      description: The resource requests and limits of each dedicated controller. If omitted, it requests 100m of CPU and 128Mi of memory. A change causes a rolling restart.
                      properties:
                        claims:
                          items:
                            properties:
                              name:
                                type: string
                              request:
                                type: string
                            required:
                              - name
                            type: object
                          type: array
                        limits:
                          additionalProperties:
                            pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                            x-kubernetes-preserve-unknown-fields: true
                          type: object
                        requests:
                          additionalProperties:
                            pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                            x-kubernetes-preserve-unknown-fields: true
                          type: object
                      type: object
                    storage:
                      description: Configures the volume on which each dedicated controller stores the metadata. If omitted, the controllers keep their volumes.
                      properties:
                        size:
                          description: The size of each controller's volume, as a Kubernetes quantity. When you raise it, the volumes grow while they are in use, if their StorageClass allows that. When you lower it and approve `status.volumePlanId`, the operator replaces one volume at a time. If omitted, the volumes keep their size.
                          maxLength: 32
                          maximum: 999999999999999
                          minimum: 1
                          pattern: "^[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?$"
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                            - message: must be a size such as 10Gi or 500M
                              rule: type(self) in [type(0)] || isQuantity(self)
                        storageClassName:
                          description: The StorageClass of the volumes. When you change it and approve `status.volumePlanId`, the operator replaces one volume at a time. If omitted, the volumes keep their class, and new controllers use the default class of the Kubernetes cluster.
                          maxLength: 253
                          minLength: 1
                          type: string
                      type: object
                  type: object
                  x-kubernetes-validations:
                    - message: storage, resources and podTemplate apply only to dedicated controllers. Remove them, or set mode to Dedicated.
                      rule: "(has(self.mode) && self.mode == 'Dedicated') || (!has(self.storage) && !has(self.resources) && !has(self.podTemplate))"
                healing:
                  default: {}
                  description: Configures how the operator repairs brokers that do not recover on their own. This feature is a preview.
                  properties:
                    mode:
                      default: Auto
                      description: With `Auto`, the operator restarts brokers that hang, force-deletes Pods whose Node is gone or out of service, and replaces claims whose volume is unusable if that loses no data. With `Report`, it only describes these steps in `status.plan` and in the condition `Degraded`.
                      enum:
                        - Auto
                        - Report
                      type: string
                    replaceAfterSeconds:
                      default: 300
                      description: Sets how long the operator waits for a lost or damaged volume to recover. After that time it replaces the claim, and the broker copies its data from the other brokers.
                      format: int32
                      maximum: 604800
                      minimum: 10
                      type: integer
                  type: object
                hibernated:
                  default: false
                  description: If true, the operator stops all brokers and keeps their volumes. Set it to false to start the cluster again with all its data. This feature is a preview.
                  type: boolean
                image:
                  description: The container image of the brokers. If omitted, a new cluster uses the operator's default. An existing cluster returns to `status.upgrade.imageIfOmitted`, or else keeps its image. A change causes a rolling restart.
                  maxLength: 512
                  type: string
                imagePullPolicy:
                  default: IfNotPresent
                  description: The pull policy for the image. A change causes a rolling restart.
                  enum:
                    - Always
                    - IfNotPresent
                    - Never
                  type: string
                imagePullSecrets:
                  description: The Secrets in this namespace that are used to pull the image (core/v1 LocalObjectReference). If omitted, the operator adds none. A change causes a rolling restart.
                  items:
                    properties:
                      name:
                        type: string
                    type: object
                  maxItems: 16
                  type: array
                internalTls:
                  description: If true, the nodes and the operator connect to each other with mutual TLS. A change takes up to three rolling restarts. If omitted, a new cluster gets `true`, and an existing cluster keeps what it has.
                  type: boolean
                link:
                  description: "Copies the topics and group offsets of another Kafka cluster into read-only mirrors. Without it, nothing is copied, and existing mirrors stay read-only. A link without mirrors can simply be removed, as an exception to the following rule. This feature is a preview. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`."
                  properties:
                    authentication:
                      description: "The credentials for the source. By default, the nodes present none. Once it is set, it stays in effect if you remove it without changing `bootstrapServers`. To end it, set `enabled: false`. A change causes a rolling restart."
                      properties:
                        enabled:
                          description: If false, this protection ends, and its other fields are optional and ignored.
                          type: boolean
                        secretName:
                          description: A Secret in this namespace with the keys `tls.crt` and `tls.key`, or `username` and `password`. A change of its content needs no restart.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                            - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                        type:
                          description: A client certificate (`TLS`), or a SASL mechanism. `TLS` and `Plain` require `tls`.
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
                    bootstrapServers:
                      description: The addresses of the source, as `host:port,host:port`. A change causes a rolling restart.
                      maxLength: 1024
                      type: string
                      x-kubernetes-validations:
                        - message: must be a comma-separated list of addresses of the form host:port
                          rule: self.matches('^([-._a-zA-Z0-9]+|\\[[0-9a-fA-F:.]+\\]):[0-9]{1,5}(,([-._a-zA-Z0-9]+|\\[[0-9a-fA-F:.]+\\]):[0-9]{1,5})*$')
                    enabled:
                      description: If false, this protection ends, and its other fields are optional and ignored.
                      type: boolean
                    excludeTopics:
                      description: Regular expressions for topics that get no mirror. If omitted, there are none.
                      items:
                        type: string
                      maxItems: 256
                      type: array
                    groups:
                      default:
                        - ".*"
                      description: Regular expressions for the groups whose offsets are copied.
                      items:
                        type: string
                      maxItems: 256
                      type: array
                    promote:
                      description: Regular expressions for the mirrors that become writable as soon as the source's topic is idle and has arrived completely. That cannot be undone, but removing an entry cancels a pending promotion. If omitted, nothing is promoted.
                      items:
                        type: string
                      maxItems: 256
                      type: array
                    throttle:
                      description: The bytes per second that each broker may fetch, such as `50M`. If omitted, there is no limit.
                      maxLength: 32
                      maximum: 999999999999999
                      minimum: 1
                      pattern: "^[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?$"
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - message: must be a size such as 10Gi or 500M
                          rule: type(self) in [type(0)] || isQuantity(self)
                    tls:
                      description: "Encrypts the connections to the source. By default, they are plaintext. Once it is set, it stays in effect if you remove it without changing `bootstrapServers`. To end it, set `enabled: false`. A change causes a rolling restart."
                      properties:
                        caSecretName:
                          description: A Secret in this namespace whose key `ca.crt` holds the source's authorities. If omitted, the nodes trust the public authorities.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                            - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                        enabled:
                          description: If false, this protection ends, and its other fields are optional and ignored.
                          type: boolean
                      type: object
                    topics:
                      default:
                        - ".*"
                      description: Regular expressions for the whole names of the topics that get a mirror. An existing mirror is copied until it is promoted or deleted, even if it no longer matches.
                      items:
                        type: string
                      maxItems: 256
                      type: array
                  type: object
                  x-kubernetes-validations:
                    - message: "The authentication types TLS and Plain require encryption. Add tls: {}."
                      rule: "(has(self.enabled) && !self.enabled) || (has(self.tls) || !has(self.authentication) || !has(self.authentication.type) || !(self.authentication.type in ['TLS', 'Plain']))"
                    - fieldPath: .bootstrapServers
                      message: bootstrapServers is required, unless enabled is false.
                      rule: "(has(self.enabled) && !self.enabled) || (has(self.bootstrapServers))"
                listeners:
                  description: The listeners that clients connect to. At least one must have the type `Internal`. If omitted, there is one such listener with the name `internal` and the port 9092. However, the previous list stays in effect if one of its listeners has `tls`, `authentication` or `networkPolicyPeers`.
                  items:
                    properties:
                      advertisedHost:
                        description: The host that brokers advertise to clients. It may contain the placeholders `{id}`, `{pod}`, `{podIP}`, `{nodeIP}`, `{cluster}` and `{namespace}`. If omitted, brokers advertise the name of their own Service, the node's address, the load balancer's address or `gateway.host`, depending on `type`. A change causes a rolling restart.
                        maxLength: 253
                        minLength: 1
                        type: string
                      advertisedPort:
                        description: The port that brokers advertise to clients. If omitted, brokers advertise their node port for the type `NodePort`, their port on the Gateway for the type `Gateway`, and `port` for the other types. A change causes a rolling restart.
                        maxLength: 32
                        maximum: 65535
                        minimum: 1
                        pattern: "^([0-9]|[{]id[}]|[{]nodePort[}])+$"
                        x-kubernetes-int-or-string: true
                      authentication:
                        description: "Requires clients to prove who they are. By default, every client is `ANONYMOUS`. This feature is a preview. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`. A change causes a rolling restart."
                        properties:
                          custom:
                            description: The settings that the type `Custom` requires.
                            properties:
                              config:
                                description: Kafka's properties for this listener, without the prefix `listener.name.NAME.`. If omitted, there are none.
                                maxProperties: 64
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              sasl:
                                description: If true, clients log in with SASL.
                                type: boolean
                              secretNames:
                                description: The Secrets that the brokers mount at `/etc/dohle-secrets/NAME`. A value in `config` can read one with `${dir:/etc/dohle-secrets/NAME:KEY}`. If omitted, there are none.
                                items:
                                  type: string
                                maxItems: 8
                                type: array
                            type: object
                          enabled:
                            description: If false, this protection ends, and its other fields are optional and ignored.
                            type: boolean
                          oauth:
                            description: The settings that the type `OAuth` requires.
                            properties:
                              audience:
                                description: A comma-separated list of audiences. The claim `aud` must contain one of them.
                                maxLength: 1024
                                minLength: 1
                                type: string
                              caSecretName:
                                description: A Secret whose key `ca.crt` holds the authorities of `jwksUrl`. If omitted, the brokers trust the public authorities.
                                maxLength: 253
                                type: string
                                x-kubernetes-validations:
                                  - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                                    rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                              issuer:
                                description: The value that the claim `iss` of a token must have.
                                maxLength: 1024
                                minLength: 1
                                type: string
                              jwksUrl:
                                description: The URL of the identity provider's public keys.
                                maxLength: 1024
                                type: string
                                x-kubernetes-validations:
                                  - message: must be a URL that begins with https:// or http://
                                    rule: self.matches('^https?://[!-~]+$')
                              usernameClaim:
                                description: The claim that holds the name of the user. Users must not be able to edit it.
                                maxLength: 253
                                minLength: 1
                                type: string
                            required:
                              - issuer
                              - audience
                              - jwksUrl
                            type: object
                          type:
                            description: "`TLS` requires a certificate from the clients CA, `SCRAM` a password (SCRAM-SHA-512), and `OAuth` a token. With `Custom`, you supply Kafka's properties."
                            enum:
                              - TLS
                              - SCRAM
                              - OAuth
                              - Custom
                            type: string
                        type: object
                        x-kubernetes-validations:
                          - message: The type OAuth requires the field oauth, and no other type accepts it.
                            rule: "(has(self.enabled) && !self.enabled) || (has(self.oauth) == (self.type == 'OAuth'))"
                          - message: The type Custom requires the field custom, and no other type accepts it.
                            rule: "(has(self.enabled) && !self.enabled) || (has(self.custom) == (self.type == 'Custom'))"
                          - fieldPath: .type
                            message: type is required, unless enabled is false.
                            rule: "(has(self.enabled) && !self.enabled) || (has(self.type))"
                      bootstrapService:
                        description: Metadata for the bootstrap Service of an external listener. It takes precedence over `serviceMetadata`. The values may contain `{cluster}` and `{namespace}`.
                        properties:
                          annotations:
                            description: Additional annotations.
                            maxProperties: 64
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          labels:
                            additionalProperties:
                              x-kubernetes-int-or-string: true
                            description: Additional labels.
                            maxProperties: 64
                            type: object
                            x-kubernetes-validations:
                              - message: The label prefixes dohle.dev/ and app.kubernetes.io/ are reserved for the operator. Choose another prefix.
                                rule: "self.all(k, !k.startsWith('dohle.dev/') && !k.startsWith('app.kubernetes.io/'))"
                        type: object
                      brokerServices:
                        description: Metadata for each broker's Service of an external listener. It takes precedence over `serviceMetadata`. The values may contain `{id}`, `{cluster}` and `{namespace}`.
                        properties:
                          annotations:
                            description: Additional annotations.
                            maxProperties: 64
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          labels:
                            additionalProperties:
                              x-kubernetes-int-or-string: true
                            description: Additional labels.
                            maxProperties: 64
                            type: object
                            x-kubernetes-validations:
                              - message: The label prefixes dohle.dev/ and app.kubernetes.io/ are reserved for the operator. Choose another prefix.
                                rule: "self.all(k, !k.startsWith('dohle.dev/') && !k.startsWith('app.kubernetes.io/'))"
                        type: object
                      externalTrafficPolicy:
                        description: The policy of all Services of a listener of type `NodePort` or `LoadBalancer`. If omitted, the bootstrap Service has `Cluster`, and the Services of the brokers have `Local`.
                        enum:
                          - Cluster
                          - Local
                        type: string
                      firstBrokerNodePort:
                        description: The node port of broker 0 in a listener of type `NodePort`. Broker N uses this port plus N. If omitted, Kubernetes chooses the ports.
                        format: int32
                        maximum: 65435
                        minimum: 1
                        type: integer
                      gateway:
                        description: The Gateway (Gateway API) through which clients reach the brokers. A listener of type `Gateway` requires it.
                        properties:
                          host:
                            description: The DNS name or IP address at which clients reach the Gateway. With `tcpRoutes`, brokers advertise it, so a change restarts them.
                            maxLength: 253
                            minLength: 1
                            type: string
                          name:
                            description: The name of the Gateway.
                            maxLength: 253
                            minLength: 1
                            type: string
                          namespace:
                            description: The namespace of the Gateway. If omitted, it is the namespace of the Cluster.
                            maxLength: 63
                            type: string
                          tcpRoutes:
                            description: Creates one TCPRoute for the bootstrap address and one for each broker. The Gateway needs a TCP listener on each of their ports.
                            properties:
                              bootstrapPort:
                                description: The port of the Gateway that leads to any ready broker.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                type: integer
                              firstBrokerPort:
                                description: The port of the Gateway that leads to broker 0. Broker N uses this port plus N.
                                format: int32
                                maximum: 65435
                                minimum: 1
                                type: integer
                            required:
                              - bootstrapPort
                              - firstBrokerPort
                            type: object
                          tlsRoutes:
                            description: Creates TLSRoutes instead, which differ by their host names. The Gateway needs one TLS listener in the mode `Passthrough`, and this listener needs `tls`.
                            properties:
                              brokerHost:
                                description: The DNS name of each broker, such as `broker-{id}.kafka.example.com`.
                                maxLength: 253
                                minLength: 1
                                type: string
                              port:
                                description: The port of the Gateway that all brokers share.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                type: integer
                            required:
                              - brokerHost
                            type: object
                        required:
                          - name
                          - host
                        type: object
                        x-kubernetes-validations:
                          - message: Set either tcpRoutes or tlsRoutes, but not both.
                            rule: has(self.tcpRoutes) != has(self.tlsRoutes)
                      loadBalancerSourceRanges:
                        description: "The networks, such as `192.0.2.0/24`, that may connect to a listener of type `LoadBalancer`. By default, all networks may connect. Once it is set, it stays in effect if you remove it without changing `type`. To end it, set `loadBalancerSourceRanges: []`."
                        items:
                          type: string
                        maxItems: 64
                        type: array
                      name:
                        description: The name of the listener. Kafka's clients and tools see it in upper case. A change causes a rolling restart.
                        maxLength: 12
                        type: string
                        x-kubernetes-validations:
                          - message: must consist of lower case letters and digits, and begin with a letter
                            rule: self.matches('^[a-z][a-z0-9]*$')
                          - message: The listener names controller and metrics are reserved. Choose another name.
                            rule: "self != 'controller' && self != 'metrics'"
                      networkPolicyPeers:
                        description: "The peers that may connect to the listener (networking.k8s.io/v1 NetworkPolicyPeer). By default, all peers may. Once it is set, it stays in effect if you remove it. To end it, set `networkPolicyPeers: [{}]`."
                        items:
                          properties:
                            ipBlock:
                              properties:
                                cidr:
                                  type: string
                                except:
                                  items:
                                    type: string
                                  type: array
                              required:
                                - cidr
                              type: object
                            namespaceSelector:
                              properties:
                                matchExpressions:
                                  items:
                                    properties:
                                      key:
                                        type: string
                                      operator:
                                        enum:
                                          - In
                                          - NotIn
                                          - Exists
                                          - DoesNotExist
                                        type: string
                                      values:
                                        items:
                                          type: string
                                        type: array
                                    required:
                                      - key
                                      - operator
                                    type: object
                                  type: array
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  type: object
                              type: object
                            podSelector:
                              properties:
                                matchExpressions:
                                  items:
                                    properties:
                                      key:
                                        type: string
                                      operator:
                                        enum:
                                          - In
                                          - NotIn
                                          - Exists
                                          - DoesNotExist
                                        type: string
                                      values:
                                        items:
                                          type: string
                                        type: array
                                    required:
                                      - key
                                      - operator
                                    type: object
                                  type: array
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  type: object
                              type: object
                          type: object
                        maxItems: 32
                        type: array
                      nodePort:
                        description: The node port of the bootstrap Service of a listener of type `NodePort`. If omitted, Kubernetes chooses a port.
                        format: int32
                        maximum: 65535
                        minimum: 1
                        type: integer
                      port:
                        description: The port on each broker and on the bootstrap Service. Internal TLS reserves port 9091. A change causes a rolling restart.
                        format: int32
                        maximum: 65535
                        minimum: 1
                        type: integer
                        x-kubernetes-validations:
                          - message: Port 9404 is reserved for metrics and port 9093 for the controller. Choose another port.
                            rule: "self != 9404 && self != 9093"
                      tls:
                        description: "Encrypts the listener. `tls: {}` is sufficient. By default, it does not encrypt. Turning it on or off causes a rolling restart. This feature is a preview. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`."
                        properties:
                          alternativeNames:
                            description: Further DNS names or IP addresses through which clients reach the listener. They do not apply to `secretName`. If omitted, the certificate names only the Services and the brokers.
                            items:
                              type: string
                            maxItems: 32
                            type: array
                          enabled:
                            description: If false, this protection ends, and its other fields are optional and ignored.
                            type: boolean
                          secretName:
                            description: A Secret of type `kubernetes.io/tls` with the certificate and the key of the listener. If omitted, the cluster CA issues the certificate. A change causes a rolling restart.
                            maxLength: 253
                            type: string
                            x-kubernetes-validations:
                              - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                                rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                        type: object
                      type:
                        description: Selects which clients can connect. `Internal`, which may also be spelled `internal`, serves clients in the Kubernetes cluster. `NodePort` also serves clients that can reach its nodes. `LoadBalancer` serves clients through load balancers, and `Gateway` through a Gateway. Every type but `Internal` is a preview. A change causes a rolling restart.
                        enum:
                          - Internal
                          - NodePort
                          - LoadBalancer
                          - Gateway
                          - internal
                        type: string
                    required:
                      - name
                    type: object
                    x-kubernetes-validations:
                      - message: nodePort applies only to listeners of type NodePort. Remove it, or set type to NodePort.
                        rule: "!has(self.nodePort) || (has(self.type) && self.type == 'NodePort')"
                      - message: "Authentication of type TLS needs an encrypted listener. Add `tls: {}` to the listener."
                        rule: has(self.tls) || !has(self.authentication) || !has(self.authentication.type) || self.authentication.type != 'TLS'
                  maxItems: 8
                  minItems: 1
                  type: array
                  x-kubernetes-list-map-keys:
                    - name
                  x-kubernetes-list-type: map
                  x-kubernetes-validations:
                    - message: Two listeners have the same port. Give each listener a unique port.
                      rule: "self.all(l, self.exists_one(m, (has(m.port) ? m.port : 9092) == (has(l.port) ? l.port : 9092)))"
                    - message: Add a listener of type Internal, because every Cluster needs one.
                      rule: self.exists(l, !has(l.type) || l.type in ['Internal', 'internal'])
                maintenance:
                  description: "Limits rolling restarts, upgrades and rebalancing to maintenance windows. Repairs and scaling never wait. By default, all work starts immediately. This feature is a preview. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`."
                  properties:
                    enabled:
                      description: If false, this protection ends, and its other fields are optional and ignored.
                      type: boolean
                    timeZone:
                      default: UTC
                      description: The IANA time zone of the windows, such as `Europe/Berlin`. The windows follow its daylight saving time.
                      maxLength: 64
                      minLength: 1
                      type: string
                    windows:
                      description: The weekly periods in which the work may start. They may overlap.
                      items:
                        properties:
                          appliesTo:
                            description: The work that the window is meant for. Work to which no window applies may run at any time.
                            enum:
                              - All
                              - Restarts
                              - Rebalancing
                            type: string
                          days:
                            description: The days on which the window opens, such as `Sat`, `Mon-Fri` or `Tue,Thu-Sat`.
                            maxLength: 64
                            type: string
                            x-kubernetes-validations:
                              - message: must name days of the week with three letters, such as Sat, Mon-Fri or Tue,Thu
                                rule: self.matches('^(Mon|Tue|Wed|Thu|Fri|Sat|Sun)(-(Mon|Tue|Wed|Thu|Fri|Sat|Sun))?(, ?(Mon|Tue|Wed|Thu|Fri|Sat|Sun)(-(Mon|Tue|Wed|Thu|Fri|Sat|Sun))?)*$')
                          end:
                            description: The time of day at which the window closes. If it is not later than `start`, the window closes on the next day.
                            maxLength: 8
                            type: string
                            x-kubernetes-validations:
                              - message: must be a time of day from 00:00 to 23:59 in the form HH:MM with a leading zero
                                rule: self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')
                          start:
                            description: The time of day at which the window opens, such as `22:00`.
                            maxLength: 8
                            type: string
                            x-kubernetes-validations:
                              - message: must be a time of day from 00:00 to 23:59 in the form HH:MM with a leading zero
                                rule: self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')
                        required:
                          - start
                          - end
                        type: object
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                  type: object
                  x-kubernetes-validations:
                    - fieldPath: .windows
                      message: windows is required, unless enabled is false.
                      rule: "(has(self.enabled) && !self.enabled) || (has(self.windows))"
                networkPolicy:
                  default: {}
                  description: Configures the NetworkPolicy that protects the nodes. This feature is a preview.
                  properties:
                    enabled:
                      default: true
                      description: If false, the operator maintains no NetworkPolicy for the Cluster.
                      type: boolean
                    metricsPeers:
                      description: "The peers that may read the metrics (networking.k8s.io/v1 NetworkPolicyPeer). By default, all peers may. Once it is set, it stays in effect if you remove it. To end it, set `metricsPeers: [{}]`."
                      items:
                        properties:
                          ipBlock:
                            properties:
                              cidr:
                                type: string
                              except:
                                items:
                                  type: string
                                type: array
                            required:
                              - cidr
                            type: object
                          namespaceSelector:
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      type: string
                                    operator:
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        type: string
                                      type: array
                                  required:
                                    - key
                                    - operator
                                  type: object
                                type: array
                              matchLabels:
                                additionalProperties:
                                  type: string
                                type: object
                            type: object
                          podSelector:
                            properties:
                              matchExpressions:
                                items:
                                  properties:
                                    key:
                                      type: string
                                    operator:
                                      enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      type: string
                                    values:
                                      items:
                                        type: string
                                      type: array
                                  required:
                                    - key
                                    - operator
                                  type: object
                                type: array
                              matchLabels:
                                additionalProperties:
                                  type: string
                                type: object
                            type: object
                        type: object
                      maxItems: 32
                      type: array
                  type: object
                objectStorage:
                  description: The object store for the older records of tiered topics and for the backup. If omitted, the previous value stays in effect for as long as a topic is tiered or the backup is enabled. A change causes a rolling restart.
                  properties:
                    backup:
                      description: "Backs up all topics, group offsets, settings, Topics and Users continuously. By default, the cluster makes no restore points. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`."
                      properties:
                        enabled:
                          description: If false, this protection ends, and its other fields are optional and ignored.
                          type: boolean
                        intervalSeconds:
                          default: 5
                          description: The time between two restore points.
                          format: int32
                          maximum: 60
                          minimum: 1
                          type: integer
                        retentionDays:
                          description: The time for which restore points are kept. If omitted, the previous value stays in effect, and a new backup keeps them for 7 days.
                          format: int32
                          maximum: 3650
                          minimum: 1
                          type: integer
                      type: object
                    caSecretName:
                      description: A Secret whose key `ca.crt` holds the authorities of `endpoint`. If omitted, the nodes trust the public authorities.
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                        - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                          rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                    credentialsSecretName:
                      description: A Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, or for Azure with `AZURE_STORAGE_KEY` or `AZURE_STORAGE_SAS_TOKEN`. The nodes follow changes of its content without a restart. If omitted, they use the platform's workload identity.
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                        - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                          rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                    encryption:
                      description: The keys with which the nodes encrypt and decrypt objects. If omitted, they encrypt nothing, and a backup contains neither passwords nor Secrets. A running Cluster keeps its previous keys, however, unless the URL changes.
                      properties:
                        key:
                          description: The name of the key for new objects. If omitted, the Secret must have a single key, or name one in its entry `active-key-name`.
                          maxLength: 64
                          type: string
                        secretName:
                          description: A Secret with one entry for each named key. A key is the output of `openssl rand -base64 32`. Keep a copy outside Kubernetes, because nothing can be restored without it.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                            - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                      required:
                        - secretName
                      type: object
                    endpoint:
                      description: The URL of the server. If omitted, the nodes use the cloud provider's endpoint.
                      maxLength: 1024
                      type: string
                      x-kubernetes-validations:
                        - message: must be a URL that begins with https:// or http://
                          rule: self.matches('^https?://[!-~]+$')
                    kmsKey:
                      description: "The KMS key, or Azure's encryption scope, with which the store encrypts new objects. Without it, the bucket's default applies. Once it is set, it stays in effect if you remove it without changing `url`. To end it, set `kmsKey: \"\"`."
                      maxLength: 2048
                      type: string
                    region:
                      description: The region of an S3 bucket. If omitted, the nodes use `AWS_REGION`, or else `us-east-1`.
                      maxLength: 64
                      type: string
                    serviceAccountAnnotations:
                      additionalProperties:
                        type: string
                      description: The annotations that give the nodes' ServiceAccount a workload identity. Each key must begin with `eks.amazonaws.com/`, `iam.gke.io/` or `azure.workload.identity/`. If omitted, the operator adds none. This feature is a preview.
                      maxProperties: 16
                      type: object
                    takeOverFrom:
                      description: The previous owner of the archive, which a restored Cluster reports in the condition `ObjectStorageReady`. Set it only if that Cluster will never run again. If omitted, the Cluster does not change an archive that has another owner.
                      maxLength: 253
                      type: string
                    tierByDefault:
                      default: false
                      description: If true, all new and existing topics are tiered, unless they are internal or compacted, or set `remote.storage.enable` to false. This feature is a preview.
                      type: boolean
                    url:
                      description: "A location to which only one Cluster writes: `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`, `azure://ACCOUNT/CONTAINER/PREFIX` or `file:///DIRECTORY`. On Kubernetes, a directory must be on a volume that all nodes share."
                      maxLength: 1024
                      minLength: 1
                      type: string
                  required:
                    - url
                  type: object
                paused:
                  default: false
                  description: If true, the operator only reports the status of the cluster and does not change the cluster.
                  type: boolean
                podTemplate:
                  default: {}
                  description: Configures the Pods of the brokers. This feature is a preview.
                  properties:
                    livenessProbe:
                      default: {}
                      description: Configures when Kubernetes restarts a node that does not respond. A change causes a rolling restart.
                      properties:
                        failureThreshold:
                          default: 6
                          description: The number of consecutive failures after which Kubernetes acts.
                          format: int32
                          maximum: 1000
                          minimum: 1
                          type: integer
                        periodSeconds:
                          default: 5
                          description: The interval between two probes.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                        timeoutSeconds:
                          default: 3
                          description: The time after which a probe without a response fails.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                      type: object
                    metadata:
                      description: Labels and annotations that the operator adds to the Pods.
                      properties:
                        annotations:
                          description: Additional annotations.
                          maxProperties: 64
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        labels:
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                          description: Additional labels.
                          maxProperties: 64
                          type: object
                          x-kubernetes-validations:
                            - message: The label prefixes dohle.dev/ and app.kubernetes.io/ are reserved for the operator. Choose another prefix.
                              rule: "self.all(k, !k.startsWith('dohle.dev/') && !k.startsWith('app.kubernetes.io/'))"
                      type: object
                    readinessProbe:
                      default: {}
                      description: Configures when Kubernetes removes a node from the Services. A change causes a rolling restart.
                      properties:
                        failureThreshold:
                          default: 6
                          description: The number of consecutive failures after which Kubernetes acts.
                          format: int32
                          maximum: 1000
                          minimum: 1
                          type: integer
                        periodSeconds:
                          default: 5
                          description: The interval between two probes.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                        timeoutSeconds:
                          default: 3
                          description: The time after which a probe without a response fails.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                      type: object
                    spec:
                      default: {}
                      description: The fields of a core/v1 PodSpec that you can set.
                      properties:
                        affinity:
                          description: The affinity of the Pods. If omitted, they prefer Nodes that run no other Pod of their role. A change causes a rolling restart.
                          properties:
                            nodeAffinity:
                              properties:
                                preferredDuringSchedulingIgnoredDuringExecution:
                                  items:
                                    properties:
                                      preference:
                                        properties:
                                          matchExpressions:
                                            items:
                                              properties:
                                                key:
                                                  type: string
                                                operator:
                                                  enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                    - Gt
                                                    - Lt
                                                  type: string
                                                values:
                                                  items:
                                                    type: string
                                                  type: array
                                              required:
                                                - key
                                                - operator
                                              type: object
                                            type: array
                                          matchFields:
                                            items:
                                              properties:
                                                key:
                                                  type: string
                                                operator:
                                                  enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                    - Gt
                                                    - Lt
                                                  type: string
                                                values:
                                                  items:
                                                    type: string
                                                  type: array
                                              required:
                                                - key
                                                - operator
                                              type: object
                                            type: array
                                        type: object
                                      weight:
                                        type: integer
                                    required:
                                      - weight
                                      - preference
                                    type: object
                                  type: array
                                requiredDuringSchedulingIgnoredDuringExecution:
                                  properties:
                                    nodeSelectorTerms:
                                      items:
                                        properties:
                                          matchExpressions:
                                            items:
                                              properties:
                                                key:
                                                  type: string
                                                operator:
                                                  enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                    - Gt
                                                    - Lt
                                                  type: string
                                                values:
                                                  items:
                                                    type: string
                                                  type: array
                                              required:
                                                - key
                                                - operator
                                              type: object
                                            type: array
                                          matchFields:
                                            items:
                                              properties:
                                                key:
                                                  type: string
                                                operator:
                                                  enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                    - Gt
                                                    - Lt
                                                  type: string
                                                values:
                                                  items:
                                                    type: string
                                                  type: array
                                              required:
                                                - key
                                                - operator
                                              type: object
                                            type: array
                                        type: object
                                      type: array
                                  required:
                                    - nodeSelectorTerms
                                  type: object
                              type: object
                            podAffinity:
                              properties:
                                preferredDuringSchedulingIgnoredDuringExecution:
                                  items:
                                    properties:
                                      podAffinityTerm:
                                        properties:
                                          labelSelector:
                                            properties:
                                              matchExpressions:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                              matchLabels:
                                                additionalProperties:
                                                  type: string
                                                type: object
                                            type: object
                                          matchLabelKeys:
                                            items:
                                              type: string
                                            type: array
                                          mismatchLabelKeys:
                                            items:
                                              type: string
                                            type: array
                                          namespaceSelector:
                                            properties:
                                              matchExpressions:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                              matchLabels:
                                                additionalProperties:
                                                  type: string
                                                type: object
                                            type: object
                                          namespaces:
                                            items:
                                              type: string
                                            type: array
                                          topologyKey:
                                            type: string
                                        required:
                                          - topologyKey
                                        type: object
                                      weight:
                                        type: integer
                                    required:
                                      - weight
                                      - podAffinityTerm
                                    type: object
                                  type: array
                                requiredDuringSchedulingIgnoredDuringExecution:
                                  items:
                                    properties:
                                      labelSelector:
                                        properties:
                                          matchExpressions:
                                            items:
                                              properties:
                                                key:
                                                  type: string
                                                operator:
                                                  enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                  type: string
                                                values:
                                                  items:
                                                    type: string
                                                  type: array
                                              required:
                                                - key
                                                - operator
                                              type: object
                                            type: array
                                          matchLabels:
                                            additionalProperties:
                                              type: string
                                            type: object
                                        type: object
                                      matchLabelKeys:
                                        items:
                                          type: string
                                        type: array
                                      mismatchLabelKeys:
                                        items:
                                          type: string
                                        type: array
                                      namespaceSelector:
                                        properties:
                                          matchExpressions:
                                            items:
                                              properties:
                                                key:
                                                  type: string
                                                operator:
                                                  enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                  type: string
                                                values:
                                                  items:
                                                    type: string
                                                  type: array
                                              required:
                                                - key
                                                - operator
                                              type: object
                                            type: array
                                          matchLabels:
                                            additionalProperties:
                                              type: string
                                            type: object
                                        type: object
                                      namespaces:
                                        items:
                                          type: string
                                        type: array
                                      topologyKey:
                                        type: string
                                    required:
                                      - topologyKey
                                    type: object
                                  type: array
                              type: object
                            podAntiAffinity:
                              properties:
                                preferredDuringSchedulingIgnoredDuringExecution:
                                  items:
                                    properties:
                                      podAffinityTerm:
                                        properties:
                                          labelSelector:
                                            properties:
                                              matchExpressions:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                              matchLabels:
                                                additionalProperties:
                                                  type: string
                                                type: object
                                            type: object
                                          matchLabelKeys:
                                            items:
                                              type: string
                                            type: array
                                          mismatchLabelKeys:
                                            items:
                                              type: string
                                            type: array
                                          namespaceSelector:
                                            properties:
                                              matchExpressions:
                                                items:
                                                  properties:
                                                    key:
                                                      type: string
                                                    operator:
                                                      enum:
                                                        - In
                                                        - NotIn
                                                        - Exists
                                                        - DoesNotExist
                                                      type: string
                                                    values:
                                                      items:
                                                        type: string
                                                      type: array
                                                  required:
                                                    - key
                                                    - operator
                                                  type: object
                                                type: array
                                              matchLabels:
                                                additionalProperties:
                                                  type: string
                                                type: object
                                            type: object
                                          namespaces:
                                            items:
                                              type: string
                                            type: array
                                          topologyKey:
                                            type: string
                                        required:
                                          - topologyKey
                                        type: object
                                      weight:
                                        type: integer
                                    required:
                                      - weight
                                      - podAffinityTerm
                                    type: object
                                  type: array
                                requiredDuringSchedulingIgnoredDuringExecution:
                                  items:
                                    properties:
                                      labelSelector:
                                        properties:
                                          matchExpressions:
                                            items:
                                              properties:
                                                key:
                                                  type: string
                                                operator:
                                                  enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                  type: string
                                                values:
                                                  items:
                                                    type: string
                                                  type: array
                                              required:
                                                - key
                                                - operator
                                              type: object
                                            type: array
                                          matchLabels:
                                            additionalProperties:
                                              type: string
                                            type: object
                                        type: object
                                      matchLabelKeys:
                                        items:
                                          type: string
                                        type: array
                                      mismatchLabelKeys:
                                        items:
                                          type: string
                                        type: array
                                      namespaceSelector:
                                        properties:
                                          matchExpressions:
                                            items:
                                              properties:
                                                key:
                                                  type: string
                                                operator:
                                                  enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                  type: string
                                                values:
                                                  items:
                                                    type: string
                                                  type: array
                                              required:
                                                - key
                                                - operator
                                              type: object
                                            type: array
                                          matchLabels:
                                            additionalProperties:
                                              type: string
                                            type: object
                                        type: object
                                      namespaces:
                                        items:
                                          type: string
                                        type: array
                                      topologyKey:
                                        type: string
                                    required:
                                      - topologyKey
                                    type: object
                                  type: array
                              type: object
                          type: object
                        containers:
                          description: The container named `broker` adds `env`, `envFrom`, `volumeMounts` and `securityContext` to the node's own container. All other containers are sidecars. A change restarts one node first, and the others after its trial.
                          items:
                            properties:
                              args:
                                items:
                                  type: string
                                type: array
                              command:
                                items:
                                  type: string
                                type: array
                              env:
                                items:
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                                    valueFrom:
                                      properties:
                                        configMapKeyRef:
                                          properties:
                                            key:
                                              type: string
                                            name:
                                              type: string
                                            optional:
                                              type: boolean
                                          required:
                                            - key
                                          type: object
                                        fieldRef:
                                          properties:
                                            apiVersion:
                                              type: string
                                            fieldPath:
                                              type: string
                                          required:
                                            - fieldPath
                                          type: object
                                        fileKeyRef:
                                          properties:
                                            key:
                                              type: string
                                            optional:
                                              type: boolean
                                            path:
                                              type: string
                                            volumeName:
                                              type: string
                                          required:
                                            - key
                                            - path
                                            - volumeName
                                          type: object
                                        resourceFieldRef:
                                          properties:
                                            containerName:
                                              type: string
                                            divisor:
                                              pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                              x-kubernetes-preserve-unknown-fields: true
                                            resource:
                                              type: string
                                          required:
                                            - resource
                                          type: object
                                        secretKeyRef:
                                          properties:
                                            key:
                                              type: string
                                            name:
                                              type: string
                                            optional:
                                              type: boolean
                                          required:
                                            - key
                                          type: object
                                      type: object
                                  required:
                                    - name
                                  type: object
                                type: array
                              envFrom:
                                items:
                                  properties:
                                    configMapRef:
                                      properties:
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    prefix:
                                      type: string
                                    secretRef:
                                      properties:
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                                type: array
                              image:
                                type: string
                              imagePullPolicy:
                                enum:
                                  - Always
                                  - IfNotPresent
                                  - Never
                                type: string
                              lifecycle:
                                properties:
                                  postStart:
                                    properties:
                                      exec:
                                        properties:
                                          command:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      httpGet:
                                        properties:
                                          host:
                                            type: string
                                          httpHeaders:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                              required:
                                                - name
                                                - value
                                              type: object
                                            type: array
                                          path:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                          scheme:
                                            enum:
                                              - HTTP
                                              - HTTPS
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      sleep:
                                        properties:
                                          seconds:
                                            type: integer
                                        required:
                                          - seconds
                                        type: object
                                      tcpSocket:
                                        properties:
                                          host:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                        required:
                                          - port
                                        type: object
                                    type: object
                                  preStop:
                                    properties:
                                      exec:
                                        properties:
                                          command:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      httpGet:
                                        properties:
                                          host:
                                            type: string
                                          httpHeaders:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                              required:
                                                - name
                                                - value
                                              type: object
                                            type: array
                                          path:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                          scheme:
                                            enum:
                                              - HTTP
                                              - HTTPS
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      sleep:
                                        properties:
                                          seconds:
                                            type: integer
                                        required:
                                          - seconds
                                        type: object
                                      tcpSocket:
                                        properties:
                                          host:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                        required:
                                          - port
                                        type: object
                                    type: object
                                  stopSignal:
                                    type: string
                                type: object
                              livenessProbe:
                                properties:
                                  exec:
                                    properties:
                                      command:
                                        items:
                                          type: string
                                        type: array
                                    type: object
                                  failureThreshold:
                                    type: integer
                                  grpc:
                                    properties:
                                      port:
                                        type: integer
                                      service:
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  httpGet:
                                    properties:
                                      host:
                                        type: string
                                      httpHeaders:
                                        items:
                                          properties:
                                            name:
                                              type: string
                                            value:
                                              type: string
                                          required:
                                            - name
                                            - value
                                          type: object
                                        type: array
                                      path:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                      scheme:
                                        enum:
                                          - HTTP
                                          - HTTPS
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  initialDelaySeconds:
                                    type: integer
                                  periodSeconds:
                                    type: integer
                                  successThreshold:
                                    type: integer
                                  tcpSocket:
                                    properties:
                                      host:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                    required:
                                      - port
                                    type: object
                                  terminationGracePeriodSeconds:
                                    type: integer
                                  timeoutSeconds:
                                    type: integer
                                type: object
                              name:
                                type: string
                              ports:
                                items:
                                  properties:
                                    containerPort:
                                      type: integer
                                    hostIP:
                                      type: string
                                    hostPort:
                                      type: integer
                                    name:
                                      type: string
                                    protocol:
                                      enum:
                                        - TCP
                                        - UDP
                                        - SCTP
                                      type: string
                                  required:
                                    - containerPort
                                  type: object
                                type: array
                              readinessProbe:
                                properties:
                                  exec:
                                    properties:
                                      command:
                                        items:
                                          type: string
                                        type: array
                                    type: object
                                  failureThreshold:
                                    type: integer
                                  grpc:
                                    properties:
                                      port:
                                        type: integer
                                      service:
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  httpGet:
                                    properties:
                                      host:
                                        type: string
                                      httpHeaders:
                                        items:
                                          properties:
                                            name:
                                              type: string
                                            value:
                                              type: string
                                          required:
                                            - name
                                            - value
                                          type: object
                                        type: array
                                      path:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                      scheme:
                                        enum:
                                          - HTTP
                                          - HTTPS
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  initialDelaySeconds:
                                    type: integer
                                  periodSeconds:
                                    type: integer
                                  successThreshold:
                                    type: integer
                                  tcpSocket:
                                    properties:
                                      host:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                    required:
                                      - port
                                    type: object
                                  terminationGracePeriodSeconds:
                                    type: integer
                                  timeoutSeconds:
                                    type: integer
                                type: object
                              resizePolicy:
                                items:
                                  properties:
                                    resourceName:
                                      type: string
                                    restartPolicy:
                                      type: string
                                  required:
                                    - resourceName
                                    - restartPolicy
                                  type: object
                                type: array
                              resources:
                                properties:
                                  claims:
                                    items:
                                      properties:
                                        name:
                                          type: string
                                        request:
                                          type: string
                                      required:
                                        - name
                                      type: object
                                    type: array
                                  limits:
                                    additionalProperties:
                                      pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                      x-kubernetes-preserve-unknown-fields: true
                                    type: object
                                  requests:
                                    additionalProperties:
                                      pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                      x-kubernetes-preserve-unknown-fields: true
                                    type: object
                                type: object
                              restartPolicy:
                                type: string
                              restartPolicyRules:
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                type: array
                              securityContext:
                                properties:
                                  allowPrivilegeEscalation:
                                    type: boolean
                                  appArmorProfile:
                                    properties:
                                      localhostProfile:
                                        type: string
                                      type:
                                        enum:
                                          - RuntimeDefault
                                          - Localhost
                                          - Unconfined
                                        type: string
                                    required:
                                      - type
                                    type: object
                                  capabilities:
                                    properties:
                                      add:
                                        items:
                                          type: string
                                        type: array
                                      drop:
                                        items:
                                          type: string
                                        type: array
                                    type: object
                                  privileged:
                                    type: boolean
                                  procMount:
                                    type: string
                                  readOnlyRootFilesystem:
                                    type: boolean
                                  runAsGroup:
                                    type: integer
                                  runAsNonRoot:
                                    type: boolean
                                  runAsUser:
                                    type: integer
                                  seLinuxOptions:
                                    properties:
                                      level:
                                        type: string
                                      role:
                                        type: string
                                      type:
                                        type: string
                                      user:
                                        type: string
                                    type: object
                                  seccompProfile:
                                    properties:
                                      localhostProfile:
                                        type: string
                                      type:
                                        enum:
                                          - RuntimeDefault
                                          - Localhost
                                          - Unconfined
                                        type: string
                                    required:
                                      - type
                                    type: object
                                  windowsOptions:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                type: object
                              startupProbe:
                                properties:
                                  exec:
                                    properties:
                                      command:
                                        items:
                                          type: string
                                        type: array
                                    type: object
                                  failureThreshold:
                                    type: integer
                                  grpc:
                                    properties:
                                      port:
                                        type: integer
                                      service:
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  httpGet:
                                    properties:
                                      host:
                                        type: string
                                      httpHeaders:
                                        items:
                                          properties:
                                            name:
                                              type: string
                                            value:
                                              type: string
                                          required:
                                            - name
                                            - value
                                          type: object
                                        type: array
                                      path:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                      scheme:
                                        enum:
                                          - HTTP
                                          - HTTPS
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  initialDelaySeconds:
                                    type: integer
                                  periodSeconds:
                                    type: integer
                                  successThreshold:
                                    type: integer
                                  tcpSocket:
                                    properties:
                                      host:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                    required:
                                      - port
                                    type: object
                                  terminationGracePeriodSeconds:
                                    type: integer
                                  timeoutSeconds:
                                    type: integer
                                type: object
                              stdin:
                                type: boolean
                              stdinOnce:
                                type: boolean
                              terminationMessagePath:
                                type: string
                              terminationMessagePolicy:
                                type: string
                              tty:
                                type: boolean
                              volumeDevices:
                                items:
                                  properties:
                                    devicePath:
                                      type: string
                                    name:
                                      type: string
                                  required:
                                    - name
                                    - devicePath
                                  type: object
                                type: array
                              volumeMounts:
                                items:
                                  properties:
                                    mountPath:
                                      type: string
                                    mountPropagation:
                                      type: string
                                    name:
                                      type: string
                                    readOnly:
                                      type: boolean
                                    recursiveReadOnly:
                                      type: string
                                    subPath:
                                      type: string
                                    subPathExpr:
                                      type: string
                                  required:
                                    - name
                                    - mountPath
                                  type: object
                                type: array
                              workingDir:
                                type: string
                            required:
                              - name
                            type: object
                          type: array
                        initContainers:
                          description: Additional init containers. A change restarts one node first, and the others after its trial.
                          items:
                            properties:
                              args:
                                items:
                                  type: string
                                type: array
                              command:
                                items:
                                  type: string
                                type: array
                              env:
                                items:
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                                    valueFrom:
                                      properties:
                                        configMapKeyRef:
                                          properties:
                                            key:
                                              type: string
                                            name:
                                              type: string
                                            optional:
                                              type: boolean
                                          required:
                                            - key
                                          type: object
                                        fieldRef:
                                          properties:
                                            apiVersion:
                                              type: string
                                            fieldPath:
                                              type: string
                                          required:
                                            - fieldPath
                                          type: object
                                        fileKeyRef:
                                          properties:
                                            key:
                                              type: string
                                            optional:
                                              type: boolean
                                            path:
                                              type: string
                                            volumeName:
                                              type: string
                                          required:
                                            - key
                                            - path
                                            - volumeName
                                          type: object
                                        resourceFieldRef:
                                          properties:
                                            containerName:
                                              type: string
                                            divisor:
                                              pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                              x-kubernetes-preserve-unknown-fields: true
                                            resource:
                                              type: string
                                          required:
                                            - resource
                                          type: object
                                        secretKeyRef:
                                          properties:
                                            key:
                                              type: string
                                            name:
                                              type: string
                                            optional:
                                              type: boolean
                                          required:
                                            - key
                                          type: object
                                      type: object
                                  required:
                                    - name
                                  type: object
                                type: array
                              envFrom:
                                items:
                                  properties:
                                    configMapRef:
                                      properties:
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                    prefix:
                                      type: string
                                    secretRef:
                                      properties:
                                        name:
                                          type: string
                                        optional:
                                          type: boolean
                                      type: object
                                  type: object
                                type: array
                              image:
                                type: string
                              imagePullPolicy:
                                enum:
                                  - Always
                                  - IfNotPresent
                                  - Never
                                type: string
                              lifecycle:
                                properties:
                                  postStart:
                                    properties:
                                      exec:
                                        properties:
                                          command:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      httpGet:
                                        properties:
                                          host:
                                            type: string
                                          httpHeaders:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                              required:
                                                - name
                                                - value
                                              type: object
                                            type: array
                                          path:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                          scheme:
                                            enum:
                                              - HTTP
                                              - HTTPS
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      sleep:
                                        properties:
                                          seconds:
                                            type: integer
                                        required:
                                          - seconds
                                        type: object
                                      tcpSocket:
                                        properties:
                                          host:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                        required:
                                          - port
                                        type: object
                                    type: object
                                  preStop:
                                    properties:
                                      exec:
                                        properties:
                                          command:
                                            items:
                                              type: string
                                            type: array
                                        type: object
                                      httpGet:
                                        properties:
                                          host:
                                            type: string
                                          httpHeaders:
                                            items:
                                              properties:
                                                name:
                                                  type: string
                                                value:
                                                  type: string
                                              required:
                                                - name
                                                - value
                                              type: object
                                            type: array
                                          path:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                          scheme:
                                            enum:
                                              - HTTP
                                              - HTTPS
                                            type: string
                                        required:
                                          - port
                                        type: object
                                      sleep:
                                        properties:
                                          seconds:
                                            type: integer
                                        required:
                                          - seconds
                                        type: object
                                      tcpSocket:
                                        properties:
                                          host:
                                            type: string
                                          port:
                                            x-kubernetes-int-or-string: true
                                        required:
                                          - port
                                        type: object
                                    type: object
                                  stopSignal:
                                    type: string
                                type: object
                              livenessProbe:
                                properties:
                                  exec:
                                    properties:
                                      command:
                                        items:
                                          type: string
                                        type: array
                                    type: object
                                  failureThreshold:
                                    type: integer
                                  grpc:
                                    properties:
                                      port:
                                        type: integer
                                      service:
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  httpGet:
                                    properties:
                                      host:
                                        type: string
                                      httpHeaders:
                                        items:
                                          properties:
                                            name:
                                              type: string
                                            value:
                                              type: string
                                          required:
                                            - name
                                            - value
                                          type: object
                                        type: array
                                      path:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                      scheme:
                                        enum:
                                          - HTTP
                                          - HTTPS
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  initialDelaySeconds:
                                    type: integer
                                  periodSeconds:
                                    type: integer
                                  successThreshold:
                                    type: integer
                                  tcpSocket:
                                    properties:
                                      host:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                    required:
                                      - port
                                    type: object
                                  terminationGracePeriodSeconds:
                                    type: integer
                                  timeoutSeconds:
                                    type: integer
                                type: object
                              name:
                                type: string
                              ports:
                                items:
                                  properties:
                                    containerPort:
                                      type: integer
                                    hostIP:
                                      type: string
                                    hostPort:
                                      type: integer
                                    name:
                                      type: string
                                    protocol:
                                      enum:
                                        - TCP
                                        - UDP
                                        - SCTP
                                      type: string
                                  required:
                                    - containerPort
                                  type: object
                                type: array
                              readinessProbe:
                                properties:
                                  exec:
                                    properties:
                                      command:
                                        items:
                                          type: string
                                        type: array
                                    type: object
                                  failureThreshold:
                                    type: integer
                                  grpc:
                                    properties:
                                      port:
                                        type: integer
                                      service:
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  httpGet:
                                    properties:
                                      host:
                                        type: string
                                      httpHeaders:
                                        items:
                                          properties:
                                            name:
                                              type: string
                                            value:
                                              type: string
                                          required:
                                            - name
                                            - value
                                          type: object
                                        type: array
                                      path:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                      scheme:
                                        enum:
                                          - HTTP
                                          - HTTPS
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  initialDelaySeconds:
                                    type: integer
                                  periodSeconds:
                                    type: integer
                                  successThreshold:
                                    type: integer
                                  tcpSocket:
                                    properties:
                                      host:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                    required:
                                      - port
                                    type: object
                                  terminationGracePeriodSeconds:
                                    type: integer
                                  timeoutSeconds:
                                    type: integer
                                type: object
                              resizePolicy:
                                items:
                                  properties:
                                    resourceName:
                                      type: string
                                    restartPolicy:
                                      type: string
                                  required:
                                    - resourceName
                                    - restartPolicy
                                  type: object
                                type: array
                              resources:
                                properties:
                                  claims:
                                    items:
                                      properties:
                                        name:
                                          type: string
                                        request:
                                          type: string
                                      required:
                                        - name
                                      type: object
                                    type: array
                                  limits:
                                    additionalProperties:
                                      pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                      x-kubernetes-preserve-unknown-fields: true
                                    type: object
                                  requests:
                                    additionalProperties:
                                      pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                      x-kubernetes-preserve-unknown-fields: true
                                    type: object
                                type: object
                              restartPolicy:
                                type: string
                              restartPolicyRules:
                                items:
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                type: array
                              securityContext:
                                properties:
                                  allowPrivilegeEscalation:
                                    type: boolean
                                  appArmorProfile:
                                    properties:
                                      localhostProfile:
                                        type: string
                                      type:
                                        enum:
                                          - RuntimeDefault
                                          - Localhost
                                          - Unconfined
                                        type: string
                                    required:
                                      - type
                                    type: object
                                  capabilities:
                                    properties:
                                      add:
                                        items:
                                          type: string
                                        type: array
                                      drop:
                                        items:
                                          type: string
                                        type: array
                                    type: object
                                  privileged:
                                    type: boolean
                                  procMount:
                                    type: string
                                  readOnlyRootFilesystem:
                                    type: boolean
                                  runAsGroup:
                                    type: integer
                                  runAsNonRoot:
                                    type: boolean
                                  runAsUser:
                                    type: integer
                                  seLinuxOptions:
                                    properties:
                                      level:
                                        type: string
                                      role:
                                        type: string
                                      type:
                                        type: string
                                      user:
                                        type: string
                                    type: object
                                  seccompProfile:
                                    properties:
                                      localhostProfile:
                                        type: string
                                      type:
                                        enum:
                                          - RuntimeDefault
                                          - Localhost
                                          - Unconfined
                                        type: string
                                    required:
                                      - type
                                    type: object
                                  windowsOptions:
                                    type: object
                                    x-kubernetes-preserve-unknown-fields: true
                                type: object
                              startupProbe:
                                properties:
                                  exec:
                                    properties:
                                      command:
                                        items:
                                          type: string
                                        type: array
                                    type: object
                                  failureThreshold:
                                    type: integer
                                  grpc:
                                    properties:
                                      port:
                                        type: integer
                                      service:
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  httpGet:
                                    properties:
                                      host:
                                        type: string
                                      httpHeaders:
                                        items:
                                          properties:
                                            name:
                                              type: string
                                            value:
                                              type: string
                                          required:
                                            - name
                                            - value
                                          type: object
                                        type: array
                                      path:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                      scheme:
                                        enum:
                                          - HTTP
                                          - HTTPS
                                        type: string
                                    required:
                                      - port
                                    type: object
                                  initialDelaySeconds:
                                    type: integer
                                  periodSeconds:
                                    type: integer
                                  successThreshold:
                                    type: integer
                                  tcpSocket:
                                    properties:
                                      host:
                                        type: string
                                      port:
                                        x-kubernetes-int-or-string: true
                                    required:
                                      - port
                                    type: object
                                  terminationGracePeriodSeconds:
                                    type: integer
                                  timeoutSeconds:
                                    type: integer
                                type: object
                              stdin:
                                type: boolean
                              stdinOnce:
                                type: boolean
                              terminationMessagePath:
                                type: string
                              terminationMessagePolicy:
                                type: string
                              tty:
                                type: boolean
                              volumeDevices:
                                items:
                                  properties:
                                    devicePath:
                                      type: string
                                    name:
                                      type: string
                                  required:
                                    - name
                                    - devicePath
                                  type: object
                                type: array
                              volumeMounts:
                                items:
                                  properties:
                                    mountPath:
                                      type: string
                                    mountPropagation:
                                      type: string
                                    name:
                                      type: string
                                    readOnly:
                                      type: boolean
                                    recursiveReadOnly:
                                      type: string
                                    subPath:
                                      type: string
                                    subPathExpr:
                                      type: string
                                  required:
                                    - name
                                    - mountPath
                                  type: object
                                type: array
                              workingDir:
                                type: string
                            required:
                              - name
                            type: object
                          type: array
                        nodeSelector:
                          description: The labels that the Node of a Pod must have. If omitted, any Node qualifies. A change causes a rolling restart.
                          maxProperties: 64
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        priorityClassName:
                          description: The PriorityClass of the Pods. If omitted, they have the default priority. A change causes a rolling restart.
                          maxLength: 253
                          type: string
                        securityContext:
                          description: The operator merges these settings into its own. A change restarts one node first, and the others after its trial.
                          properties:
                            appArmorProfile:
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  enum:
                                    - RuntimeDefault
                                    - Localhost
                                    - Unconfined
                                  type: string
                              required:
                                - type
                              type: object
                            fsGroup:
                              type: integer
                            fsGroupChangePolicy:
                              type: string
                            runAsGroup:
                              type: integer
                            runAsNonRoot:
                              type: boolean
                            runAsUser:
                              type: integer
                            seLinuxChangePolicy:
                              type: string
                            seLinuxOptions:
                              properties:
                                level:
                                  type: string
                                role:
                                  type: string
                                type:
                                  type: string
                                user:
                                  type: string
                              type: object
                            seccompProfile:
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  enum:
                                    - RuntimeDefault
                                    - Localhost
                                    - Unconfined
                                  type: string
                              required:
                                - type
                              type: object
                            supplementalGroups:
                              items:
                                type: integer
                              type: array
                            supplementalGroupsPolicy:
                              type: string
                            sysctls:
                              items:
                                properties:
                                  name:
                                    type: string
                                  value:
                                    type: string
                                required:
                                  - name
                                  - value
                                type: object
                              type: array
                            windowsOptions:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                          type: object
                        terminationGracePeriodSeconds:
                          default: 60
                          description: Sets how long a node may take to shut down before it is killed. A change causes a rolling restart.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                        tolerations:
                          description: The taints that the Pods tolerate. A change causes a rolling restart.
                          items:
                            properties:
                              effect:
                                enum:
                                  - ""
                                  - NoSchedule
                                  - PreferNoSchedule
                                  - NoExecute
                                type: string
                              key:
                                type: string
                              operator:
                                enum:
                                  - ""
                                  - Exists
                                  - Equal
                                  - Lt
                                  - Gt
                                type: string
                              tolerationSeconds:
                                type: integer
                              value:
                                type: string
                            type: object
                          maxItems: 64
                          type: array
                        topologySpreadConstraints:
                          description: Spreads the Pods. If omitted, they prefer different racks, or else different zones. A change causes a rolling restart.
                          items:
                            properties:
                              labelSelector:
                                properties:
                                  matchExpressions:
                                    items:
                                      properties:
                                        key:
                                          type: string
                                        operator:
                                          enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          type: string
                                        values:
                                          items:
                                            type: string
                                          type: array
                                      required:
                                        - key
                                        - operator
                                      type: object
                                    type: array
                                  matchLabels:
                                    additionalProperties:
                                      type: string
                                    type: object
                                type: object
                              matchLabelKeys:
                                items:
                                  type: string
                                type: array
                              maxSkew:
                                type: integer
                              minDomains:
                                type: integer
                              nodeAffinityPolicy:
                                enum:
                                  - Honor
                                  - Ignore
                                type: string
                              nodeTaintsPolicy:
                                enum:
                                  - Honor
                                  - Ignore
                                type: string
                              topologyKey:
                                type: string
                              whenUnsatisfiable:
                                enum:
                                  - DoNotSchedule
                                  - ScheduleAnyway
                                type: string
                            required:
                              - maxSkew
                              - topologyKey
                              - whenUnsatisfiable
                            type: object
                          maxItems: 16
                          type: array
                        volumes:
                          description: Additional volumes. A change restarts one node first, and the others after its trial.
                          items:
                            properties:
                              awsElasticBlockStore:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              azureDisk:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              azureFile:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              cephfs:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              cinder:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              configMap:
                                properties:
                                  defaultMode:
                                    type: integer
                                  items:
                                    items:
                                      properties:
                                        key:
                                          type: string
                                        mode:
                                          type: integer
                                        path:
                                          type: string
                                      required:
                                        - key
                                        - path
                                      type: object
                                    type: array
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                              csi:
                                properties:
                                  driver:
                                    type: string
                                  fsType:
                                    type: string
                                  nodePublishSecretRef:
                                    properties:
                                      name:
                                        type: string
                                    type: object
                                  readOnly:
                                    type: boolean
                                  volumeAttributes:
                                    additionalProperties:
                                      type: string
                                    type: object
                                required:
                                  - driver
                                type: object
                              downwardAPI:
                                properties:
                                  defaultMode:
                                    type: integer
                                  items:
                                    items:
                                      properties:
                                        fieldRef:
                                          properties:
                                            apiVersion:
                                              type: string
                                            fieldPath:
                                              type: string
                                          required:
                                            - fieldPath
                                          type: object
                                        mode:
                                          type: integer
                                        path:
                                          type: string
                                        resourceFieldRef:
                                          properties:
                                            containerName:
                                              type: string
                                            divisor:
                                              pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                              x-kubernetes-preserve-unknown-fields: true
                                            resource:
                                              type: string
                                          required:
                                            - resource
                                          type: object
                                      required:
                                        - path
                                      type: object
                                    type: array
                                type: object
                              emptyDir:
                                properties:
                                  medium:
                                    type: string
                                  sizeLimit:
                                    pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                    x-kubernetes-preserve-unknown-fields: true
                                type: object
                              ephemeral:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              fc:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              flexVolume:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              flocker:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              gcePersistentDisk:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              gitRepo:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              glusterfs:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              hostPath:
                                properties:
                                  path:
                                    type: string
                                  type:
                                    type: string
                                required:
                                  - path
                                type: object
                              image:
                                properties:
                                  pullPolicy:
                                    type: string
                                  reference:
                                    type: string
                                type: object
                              iscsi:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              name:
                                type: string
                              nfs:
                                properties:
                                  path:
                                    type: string
                                  readOnly:
                                    type: boolean
                                  server:
                                    type: string
                                required:
                                  - server
                                  - path
                                type: object
                              persistentVolumeClaim:
                                properties:
                                  claimName:
                                    type: string
                                  readOnly:
                                    type: boolean
                                required:
                                  - claimName
                                type: object
                              photonPersistentDisk:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              portworxVolume:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              projected:
                                properties:
                                  defaultMode:
                                    type: integer
                                  sources:
                                    items:
                                      properties:
                                        clusterTrustBundle:
                                          type: object
                                          x-kubernetes-preserve-unknown-fields: true
                                        configMap:
                                          properties:
                                            items:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  mode:
                                                    type: integer
                                                  path:
                                                    type: string
                                                required:
                                                  - key
                                                  - path
                                                type: object
                                              type: array
                                            name:
                                              type: string
                                            optional:
                                              type: boolean
                                          type: object
                                        downwardAPI:
                                          properties:
                                            items:
                                              items:
                                                properties:
                                                  fieldRef:
                                                    properties:
                                                      apiVersion:
                                                        type: string
                                                      fieldPath:
                                                        type: string
                                                    required:
                                                      - fieldPath
                                                    type: object
                                                  mode:
                                                    type: integer
                                                  path:
                                                    type: string
                                                  resourceFieldRef:
                                                    properties:
                                                      containerName:
                                                        type: string
                                                      divisor:
                                                        pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                                                        x-kubernetes-preserve-unknown-fields: true
                                                      resource:
                                                        type: string
                                                    required:
                                                      - resource
                                                    type: object
                                                required:
                                                  - path
                                                type: object
                                              type: array
                                          type: object
                                        podCertificate:
                                          type: object
                                          x-kubernetes-preserve-unknown-fields: true
                                        secret:
                                          properties:
                                            items:
                                              items:
                                                properties:
                                                  key:
                                                    type: string
                                                  mode:
                                                    type: integer
                                                  path:
                                                    type: string
                                                required:
                                                  - key
                                                  - path
                                                type: object
                                              type: array
                                            name:
                                              type: string
                                            optional:
                                              type: boolean
                                          type: object
                                        serviceAccountToken:
                                          properties:
                                            audience:
                                              type: string
                                            expirationSeconds:
                                              type: integer
                                            path:
                                              type: string
                                          required:
                                            - path
                                          type: object
                                      type: object
                                    type: array
                                type: object
                              quobyte:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              rbd:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              scaleIO:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              secret:
                                properties:
                                  defaultMode:
                                    type: integer
                                  items:
                                    items:
                                      properties:
                                        key:
                                          type: string
                                        mode:
                                          type: integer
                                        path:
                                          type: string
                                      required:
                                        - key
                                        - path
                                      type: object
                                    type: array
                                  optional:
                                    type: boolean
                                  secretName:
                                    type: string
                                type: object
                              storageos:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              vsphereVolume:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                            required:
                              - name
                            type: object
                          type: array
                      type: object
                    trialSeconds:
                      default: 30
                      description: Sets how long the first Pod with a changed template must stay ready before the operator restarts the other Pods.
                      format: int32
                      maximum: 3600
                      minimum: 0
                      type: integer
                    userIds:
                      description: With `Fixed`, the Pods run as user and group 65532 unless `spec` names other ids. With `Platform`, the operator sets no ids, as OpenShift requires. If omitted, the operator's default applies. A change restarts one node first, and the others after its trial.
                      enum:
                        - Fixed
                        - Platform
                      type: string
                  type: object
                rack:
                  description: Configures rack awareness. This feature is a preview.
                  properties:
                    topologyKey:
                      description: "The node label whose value becomes a broker's `broker.rack`, such as `topology.kubernetes.io/zone`. By default, brokers have no rack. Once it is set, it stays in effect if you remove it. To end it, set `topologyKey: \"\"`. A change causes a rolling restart."
                      maxLength: 317
                      type: string
                    zones:
                      description: The values of that label over which the operator spreads the brokers and the dedicated controllers evenly. It replaces nodes that run elsewhere. If omitted, the previous list stays in effect. If there is none, or if it is empty, the scheduler chooses the zones.
                      items:
                        type: string
                      maxItems: 16
                      type: array
                  type: object
                  x-kubernetes-validations:
                    - message: zones lists values of a node label. Set topologyKey to that label, such as topology.kubernetes.io/zone.
                      rule: "!has(self.zones) || has(self.topologyKey)"
                resources:
                  default:
                    requests:
                      cpu: "100m"
                      memory: "128Mi"
                  description: The resource requests and limits of each broker (core/v1 ResourceRequirements). A change causes a rolling restart.
                  properties:
                    claims:
                      items:
                        properties:
                          name:
                            type: string
                          request:
                            type: string
                        required:
                          - name
                        type: object
                      type: array
                    limits:
                      additionalProperties:
                        pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                        x-kubernetes-preserve-unknown-fields: true
                      type: object
                    requests:
                      additionalProperties:
                        pattern: "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$"
                        x-kubernetes-preserve-unknown-fields: true
                      type: object
                  type: object
                restore:
                  description: Creates the cluster from a backup, with its Topics, Users and authorities. It applies only to a Cluster without volumes, so it can stay in the manifest. If omitted, a new cluster is empty.
                  properties:
                    allowPartial:
                      default: false
                      description: If true, the restore accepts a point that lacks the latest records of some partitions, so that transactions may be incomplete. `status.restore.omissions` reports that.
                      type: boolean
                    from:
                      description: The backup to restore. It is only read, unless `objectStorage` has the same location. If omitted, it is `objectStorage`. Omitted fields have their value in `objectStorage`.
                      properties:
                        caSecretName:
                          description: A Secret whose key `ca.crt` holds the authorities of `endpoint`. If omitted, the nodes trust the public authorities.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                            - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                        credentialsSecretName:
                          description: A Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, or for Azure with `AZURE_STORAGE_KEY` or `AZURE_STORAGE_SAS_TOKEN`. The nodes follow changes of its content without a restart. If omitted, they use the platform's workload identity.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                            - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                        encryption:
                          description: The keys with which the nodes encrypt and decrypt objects. If omitted, they encrypt nothing, and a backup contains neither passwords nor Secrets. A running Cluster keeps its previous keys, however, unless the URL changes.
                          properties:
                            key:
                              description: The name of the key for new objects. If omitted, the Secret must have a single key, or name one in its entry `active-key-name`.
                              maxLength: 64
                              type: string
                            secretName:
                              description: A Secret with one entry for each named key. A key is the output of `openssl rand -base64 32`. Keep a copy outside Kubernetes, because nothing can be restored without it.
                              maxLength: 253
                              type: string
                              x-kubernetes-validations:
                                - message: must be the name of a Secret, which consists of lower case letters, digits, dashes and dots
                                  rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                          required:
                            - secretName
                          type: object
                        endpoint:
                          description: The URL of the server. If omitted, the nodes use the cloud provider's endpoint.
                          maxLength: 1024
                          type: string
                          x-kubernetes-validations:
                            - message: must be a URL that begins with https:// or http://
                              rule: self.matches('^https?://[!-~]+$')
                        region:
                          description: The region of an S3 bucket. If omitted, the nodes use `AWS_REGION`, or else `us-east-1`.
                          maxLength: 64
                          type: string
                        serviceAccountAnnotations:
                          additionalProperties:
                            type: string
                          description: The annotations that give the nodes' ServiceAccount a workload identity. Each key must begin with `eks.amazonaws.com/`, `iam.gke.io/` or `azure.workload.identity/`. If omitted, the operator adds none. This feature is a preview.
                          maxProperties: 16
                          type: object
                        url:
                          description: "A location to which only one Cluster writes: `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`, `azure://ACCOUNT/CONTAINER/PREFIX` or `file:///DIRECTORY`. On Kubernetes, a directory must be on a volume that all nodes share."
                          maxLength: 1024
                          minLength: 1
                          type: string
                      required:
                        - url
                      type: object
                    takeOverFrom:
                      description: The previous owner of the archive in `objectStorage`, which the condition `Restored` names. Set it only if that Cluster never runs again. If omitted, a restore on the same prefix does not begin.
                      maxLength: 253
                      type: string
                    time:
                      description: A time such as `2027-01-05T09:30:00Z`. The restore uses the last restore point at or before it. If omitted, it uses the latest point.
                      maxLength: 40
                      type: string
                  type: object
                roll:
                  default: {}
                  description: Configures the rolling restart that follows a change to the brokers' settings.
                  properties:
                    canary:
                      default: true
                      description: If true, the operator sends records through the topic `__dohle_canary` during a rolling restart, and halts the restart if it cannot read them back.
                      type: boolean
                    clientReconnectSeconds:
                      default: 10
                      description: Sets how long a broker must have been ready before the operator stops another one or lets it be evicted. It should cover the clients' `reconnect.backoff.max.ms`, because librdkafka can hang if it loses its last connection. Repairs and hibernation do not wait.
                      format: int32
                      maximum: 3600
                      minimum: 0
                      type: integer
                    maxUnavailable:
                      default: "33%"
                      description: The largest number of brokers that restart at the same time, as a number or as a percentage of all brokers, which is rounded up. The operator restarts fewer brokers if a partition or the quorum requires it.
                      maxLength: 8
                      maximum: 999
                      minimum: 1
                      pattern: "^[1-9][0-9]{0,2}%?$"
                      x-kubernetes-int-or-string: true
                    readyTimeoutSeconds:
                      default: 600
                      description: Sets how long a restarted broker may take to become ready before the rolling restart halts.
                      format: int32
                      maximum: 86400
                      minimum: 10
                      type: integer
                  type: object
                serviceMetadata:
                  description: Labels and annotations that the operator adds to the Services.
                  properties:
                    annotations:
                      description: Additional annotations.
                      maxProperties: 64
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    labels:
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                      description: Additional labels.
                      maxProperties: 64
                      type: object
                      x-kubernetes-validations:
                        - message: The label prefixes dohle.dev/ and app.kubernetes.io/ are reserved for the operator. Choose another prefix.
                          rule: "self.all(k, !k.startsWith('dohle.dev/') && !k.startsWith('app.kubernetes.io/'))"
                  type: object
                storage:
                  default: {}
                  description: Configures the volumes of the brokers. If omitted, the brokers keep their volumes.
                  properties:
                    autoGrow:
                      description: "Lets the operator grow each volume that is getting full. `size` is then the minimum size. By default, volumes do not grow automatically. When it ends, the volumes keep their size. This feature is a preview. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`."
                      properties:
                        enabled:
                          description: If false, this protection ends, and its other fields are optional and ignored.
                          type: boolean
                        maxSize:
                          description: The largest size to which a volume grows, as a Kubernetes quantity. A volume that has already grown beyond this size is replaced by a smaller one if you approve `status.volumePlanId`.
                          maxLength: 32
                          maximum: 999999999999999
                          minimum: 1
                          pattern: "^[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?$"
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                            - message: must be a size such as 10Gi or 500M
                              rule: type(self) in [type(0)] || isQuantity(self)
                        stepPercent:
                          default: 25
                          description: The smallest step by which a volume grows, in percent of its size.
                          format: int32
                          maximum: 1000
                          minimum: 1
                          type: integer
                        whenUsedPercent:
                          default: 80
                          description: A volume grows when more than this percentage of it is used.
                          format: int32
                          maximum: 99
                          minimum: 1
                          type: integer
                      type: object
                      x-kubernetes-validations:
                        - fieldPath: .maxSize
                          message: maxSize is required, unless enabled is false.
                          rule: "(has(self.enabled) && !self.enabled) || (has(self.maxSize))"
                    deletionPolicy:
                      default: Retain
                      description: Selects what happens to the claims and the certificate authorities when the Cluster is deleted. `Retain` keeps them, and a new Cluster with the same name reuses them. `Delete` deletes them with all data. If omitted, the policy is `Retain`, even if it was `Delete` before.
                      enum:
                        - Delete
                        - Retain
                      type: string
                    scaleDownPolicy:
                      default: Retain
                      description: Selects what happens to the claims of a broker that was drained and removed. `Retain` keeps them, and a later broker with the same id reuses them. `Delete` deletes them, unless they may hold the last copy of records. If omitted, the policy is `Retain`, even if it was `Delete` before.
                      enum:
                        - Delete
                        - Retain
                      type: string
                    volumes:
                      description: The volumes of each broker. Each volume holds one of Kafka's log directories (`log.dirs`). You can add volumes, but you cannot rename them. A volume that you remove from the list stays in use, unless none of its claims was ever bound. If omitted, the brokers keep their volumes.
                      items:
                        properties:
                          autoGrow:
                            description: "Overrides `storage.autoGrow` for this volume. Without an override, `storage.autoGrow` applies. Once it is set, it stays in effect if you remove it. To end it, set `enabled: false`."
                            properties:
                              enabled:
                                description: If false, this protection ends, and its other fields are optional and ignored.
                                type: boolean
                              maxSize:
                                description: The largest size to which a volume grows, as a Kubernetes quantity. A volume that has already grown beyond this size is replaced by a smaller one if you approve `status.volumePlanId`.
                                maxLength: 32
                                maximum: 999999999999999
                                minimum: 1
                                pattern: "^[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?$"
                                x-kubernetes-int-or-string: true
                                x-kubernetes-validations:
                                  - message: must be a size such as 10Gi or 500M
                                    rule: type(self) in [type(0)] || isQuantity(self)
                              stepPercent:
                                description: The smallest step by which a volume grows, in percent of its size.
                                format: int32
                                maximum: 1000
                                minimum: 1
                                type: integer
                              whenUsedPercent:
                                description: A volume grows when more than this percentage of it is used.
                                format: int32
                                maximum: 99
                                minimum: 1
                                type: integer
                            type: object
                            x-kubernetes-validations:
                              - fieldPath: .maxSize
                                message: maxSize is required, unless enabled is false.
                                rule: "(has(self.enabled) && !self.enabled) || (has(self.maxSize))"
                          name:
                            description: The name of the volume. The claim of broker N is called `NAME-CLUSTER-N`. A change causes a rolling restart.
                            maxLength: 20
                            type: string
                            x-kubernetes-validations:
                              - message: must consist of lower case letters, digits and dashes, begin with a letter and not end with a dash
                                rule: self.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
                          size:
                            description: The size of the volume, as a Kubernetes quantity. When you raise it, the volumes grow while they are in use, if their StorageClass allows that. When you lower it and approve `status.volumePlanId`, the operator drains one broker at a time and replaces its volume. If omitted, the volume keeps its size.
                            maxLength: 32
                            maximum: 999999999999999
                            minimum: 1
                            pattern: "^[1-9][0-9]{0,14}([.][0-9]{1,9})?([kMGTPE]|[KMGTPE]i)?$"
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                              - message: must be a size such as 10Gi or 500M
                                rule: type(self) in [type(0)] || isQuantity(self)
                          storageClassName:
                            description: The StorageClass of the volume. When you change it and approve `status.volumePlanId`, the operator drains one broker at a time and replaces its volume. If omitted, the volume keeps its class, and a new volume uses the default class of the Kubernetes cluster.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                          - name
                        type: object
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-map-keys:
                        - name
                      x-kubernetes-list-type: map
                      x-kubernetes-validations:
                        - message: A volume cannot be renamed, because it holds data. Add it to the list again.
                          rule: oldSelf.all(o, self.exists(v, v.name == o.name)) || self.all(v, oldSelf.exists(o, v.name == o.name))
                  type: object
                upgrade:
                  default: {}
                  description: Configures how the brokers are upgraded to another version. This feature is a preview.
                  properties:
                    defaultImage:
                      default: Keep
                      description: Selects what happens to a Cluster without `image` when an upgraded operator has another default image. `Keep` keeps the current image. `Follow` restarts the brokers with the new default.
                      enum:
                        - Keep
                        - Follow
                      type: string
                    features:
                      default: Auto
                      description: Selects when the feature levels are raised. `Auto` raises them after `soakSeconds`. `Approve` raises them when the annotation `dohle.dev/approve` contains the id in `status.upgrade.planId`.
                      enum:
                        - Auto
                        - Approve
                      type: string
                    soakSeconds:
                      default: 86400
                      description: Sets how long all brokers must run a new version without problems before the operator raises the feature levels, such as `metadata.version`. Until then, you can set `image` back to the previous version. With 0, the operator raises the levels at once.
                      format: int32
                      maximum: 31536000
                      minimum: 0
                      type: integer
                  type: object
              type: object
            status:
              default:
                observedGeneration: 0
              description: The observed state of the Cluster. The operator writes it.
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
                    recurringPeak:
                      description: A peak of the load that has returned, and for which the brokers stay.
                      properties:
                        brokers:
                          description: The height of the peak, as the number of brokers that would be on target.
                          type: number
                        lastSeenTime:
                          description: The last time at which the peak occurred.
                          format: date-time
                          type: string
                        until:
                          description: The brokers are removed if the peak has not returned by this time.
                          format: date-time
                          type: string
                      type: object
                    since:
                      description: The time at which the autoscaler first made this decision.
                      format: date-time
                      type: string
                  type: object
                backup:
                  description: The period to which the cluster can be restored.
                  properties:
                    firstRestorePoint:
                      description: The earliest time to which the whole cluster can be restored.
                      format: date-time
                      type: string
                    lastRestorePoint:
                      description: The time of a recent complete restore point. It is updated about once a minute.
                      format: date-time
                      type: string
                  type: object
                balance:
                  description: "The ids of balancing plans, for `balance.mode: Approve`."
                  properties:
                    finishedPlanId:
                      description: The last plan that was approved and carried out.
                      type: string
                    planId:
                      description: The plan that waits for approval or is being carried out.
                      type: string
                  type: object
                brokers:
                  description: Describes each broker.
                  items:
                    properties:
                      bytes:
                        description: The total size of the broker's replicas in bytes. It is absent while it is unknown.
                        format: int64
                        type: integer
                      id:
                        description: The broker's id (`node.id`).
                        format: int32
                        type: integer
                      leaders:
                        description: The number of partitions that the broker leads. Internal topics do not count. It is absent while it is unknown.
                        format: int64
                        type: integer
                      node:
                        description: The Node on which the broker runs.
                        type: string
                      pod:
                        description: The name of the broker's Pod.
                        type: string
                      rack:
                        description: The broker's zone (`broker.rack`). It is absent while it is unknown.
                        type: string
                      ready:
                        description: True if the broker serves clients. It is absent while it is unknown.
                        type: boolean
                      replicas:
                        description: The number of replicas on the broker. Internal topics do not count. It is absent while it is unknown.
                        format: int64
                        type: integer
                      version:
                        description: The version of the broker.
                        type: string
                    required:
                      - id
                    type: object
                  type: array
                  x-kubernetes-list-map-keys:
                    - id
                  x-kubernetes-list-type: map
                certificates:
                  description: The authorities and the certificates.
                  items:
                    properties:
                      name:
                        description: The name of the authority or the certificate.
                        type: string
                      notAfter:
                        description: The time at which the certificate expires.
                        format: date-time
                        type: string
                      phase:
                        description: The state of the certificate, or the step of its replacement.
                        type: string
                      renewalTime:
                        description: The time at which the operator renews the certificate.
                        format: date-time
                        type: string
                      secretName:
                        description: The Secret that holds the certificate.
                        type: string
                    required:
                      - name
                    type: object
                  type: array
                  x-kubernetes-list-map-keys:
                    - name
                  x-kubernetes-list-type: map
                clusterId:
                  description: Kafka's id of the cluster.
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
                controllers:
                  description: Describes each dedicated controller.
                  items:
                    properties:
                      active:
                        description: True if this is the active controller. It is absent while it is unknown.
                        type: boolean
                      id:
                        description: The controller's id (`node.id`).
                        format: int32
                        type: integer
                      node:
                        description: The Node on which the controller runs.
                        type: string
                      pod:
                        description: The name of the controller's Pod.
                        type: string
                      rack:
                        description: The controller's zone. It is absent while it is unknown.
                        type: string
                      ready:
                        description: True if the controller is ready. It is absent while it is unknown.
                        type: boolean
                      version:
                        description: The version of the controller.
                        type: string
                      voter:
                        description: True if the controller votes in the metadata quorum. It is absent while it is unknown.
                        type: boolean
                    required:
                      - id
                    type: object
                  type: array
                  x-kubernetes-list-map-keys:
                    - id
                  x-kubernetes-list-type: map
                effective:
                  description: The values in effect for the fields that keep their value when they are omitted. The object has the same structure as `spec`.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                faultTolerance:
                  description: Reports which topics depend on a single broker or zone.
                  properties:
                    topics:
                      description: The first 50 of those topics, sorted by name.
                      items:
                        properties:
                          message:
                            description: Explains why the topic is at risk.
                            type: string
                          name:
                            description: The name of the Kafka topic.
                            type: string
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    topicsAtRisk:
                      description: The number of topics that the failure of one broker would take offline or make unavailable to producers that use `acks=all`. It is absent while it is unknown.
                      format: int64
                      type: integer
                    zones:
                      description: States whether the cluster survives the loss of each zone.
                      items:
                        properties:
                          brokers:
                            description: The number of brokers in the zone.
                            format: int32
                            type: integer
                          message:
                            description: Explains why `survivesLoss` is not true.
                            type: string
                          name:
                            description: The value of the label `spec.rack.topologyKey`.
                            type: string
                          nodes:
                            description: The brokers and dedicated controllers in the zone.
                            items:
                              properties:
                                id:
                                  description: The id of the broker or dedicated controller.
                                  format: int32
                                  type: integer
                              required:
                                - id
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          partitionsSurvive:
                            description: True if all partitions would accept writes with `acks=all` without the zone. It is absent while it is unknown.
                            type: boolean
                          quorumSurvives:
                            description: True if the metadata quorum would keep its majority without the zone. It is absent while it is unknown.
                            type: boolean
                          readyBrokers:
                            description: The number of those that serve clients. It is absent while it is unknown.
                            format: int32
                            type: integer
                          survivesLoss:
                            description: True if both the partitions and the quorum would survive. It is absent while it is unknown.
                            type: boolean
                        required:
                          - name
                        type: object
                      type: array
                      x-kubernetes-list-map-keys:
                        - name
                      x-kubernetes-list-type: map
                  type: object
                hangingTransactions:
                  description: The number of transactions that no coordinator will end, and that block consumers. It is absent while it is unknown, but only a successful search lowers it.
                  format: int64
                  type: integer
                internalTls:
                  description: "The lowest stage of internal TLS that a node is in: `Disabled`, `Allowed`, `Preferred` or `Required`. Only with `Required` do all nodes refuse plaintext."
                  type: string
                lastHeartbeatTime:
                  description: The time at which the operator last wrote this status. It writes an unchanged status again after a minute, so a time that is more than two minutes old means that it has stopped.
                  format: date-time
                  type: string
                lastKnownVoters:
                  description: The voters of the metadata quorum when it last had a leader.
                  items:
                    properties:
                      id:
                        description: The id of the broker or dedicated controller.
                        format: int32
                        type: integer
                    required:
                      - id
                    type: object
                  type: array
                  x-kubernetes-list-type: atomic
                link:
                  description: The state of the link. The lag and the texts can be 30 seconds old. It is absent while it is unknown.
                  properties:
                    blockers:
                      description: Up to 10 reasons why promotions are pending.
                      items:
                        type: string
                      type: array
                    lagRecords:
                      description: The total lag of the mirrors. It is absent while it is unknown.
                      format: int64
                      type: integer
                    lagSeconds:
                      description: The largest lag of a mirror. It is absent while it is unknown.
                      format: int64
                      type: integer
                    mirrors:
                      description: The number of read-only topics.
                      format: int32
                      type: integer
                    problems:
                      description: Up to 10 problems, with their remedies.
                      items:
                        type: string
                      type: array
                    promoted:
                      description: The number of topics that have become writable.
                      format: int32
                      type: integer
                    promoting:
                      description: The number of mirrors whose promotion is pending.
                      format: int32
                      type: integer
                    sourceClusterId:
                      description: Kafka's id of the source.
                      type: string
                  type: object
                listeners:
                  description: The addresses to which clients connect.
                  items:
                    properties:
                      bootstrap:
                        description: The address that clients use as `bootstrap.servers`.
                        type: string
                      name:
                        description: The name of the listener in the spec.
                        type: string
                      protocol:
                        description: The value that clients use as `security.protocol`.
                        type: string
                    required:
                      - name
                    type: object
                  type: array
                  x-kubernetes-list-map-keys:
                    - name
                  x-kubernetes-list-type: map
                maintenance:
                  description: The state of the maintenance windows. It is absent without `spec.maintenance`.
                  properties:
                    rebalancing:
                      description: The window for moves that even out the load.
                      properties:
                        closeTime:
                          description: The time at which the current or next window closes, if it ever does.
                          format: date-time
                          type: string
                        open:
                          description: True if the work may start now.
                          type: boolean
                        openTime:
                          description: The time at which the next window opens. It is absent while one is open.
                          format: date-time
                          type: string
                      type: object
                    restarts:
                      description: The window for rolling restarts, which includes upgrades.
                      properties:
                        closeTime:
                          description: The time at which the current or next window closes, if it ever does.
                          format: date-time
                          type: string
                        open:
                          description: True if the work may start now.
                          type: boolean
                        openTime:
                          description: The time at which the next window opens. It is absent while one is open.
                          format: date-time
                          type: string
                      type: object
                  type: object
                objectStorage:
                  description: Describes the records of all tiered topics.
                  properties:
                    owner:
                      description: The name under which this Cluster claims the archive. A successor needs it as `takeOverFrom`.
                      type: string
                    remoteBytes:
                      description: The size of the tiered records in the object store. It is absent while it is unknown.
                      format: int64
                      type: integer
                    uploadBacklogBytes:
                      description: The size of the closed segments that wait for their upload to the object store. It is absent while it is unknown.
                      format: int64
                      type: integer
                    url:
                      description: The location in effect.
                      type: string
                  type: object
                observedGeneration:
                  description: The generation of the spec that this status describes.
                  format: int64
                  type: integer
                offlinePartitions:
                  description: The number of partitions that have no leader. Internal topics count only if no other topic is affected. It is absent while it is unknown.
                  format: int64
                  type: integer
                pendingTopicDeletions:
                  description: The next 50 topics that will be deleted unless their Topics are applied again.
                  items:
                    properties:
                      deletionTime:
                        description: The time at which the grace period ends.
                        format: date-time
                        type: string
                      resource:
                        description: The deleted Topic, as `namespace/name`.
                        type: string
                      topicId:
                        description: The id of the Kafka topic.
                        type: string
                      topicName:
                        description: The name of the Kafka topic.
                        type: string
                    type: object
                  type: array
                  x-kubernetes-list-type: atomic
                phase:
                  description: Summarises the conditions in one word.
                  type: string
                plan:
                  description: The operator's next steps, in order.
                  items:
                    properties:
                      action:
                        description: The kind of step, such as `RestartBroker`.
                        type: string
                      blockedBy:
                        description: Explains why the step has to wait. It is absent if the step can run.
                        type: string
                      object:
                        description: The object that the step changes, such as `Pod/NAME`.
                        type: string
                      reason:
                        description: Explains why the step is needed.
                        type: string
                    type: object
                  type: array
                  x-kubernetes-list-type: atomic
                progress:
                  description: The progress of the long operation that is running.
                  properties:
                    operation:
                      description: The kind of operation, such as `RollingRestart`.
                      type: string
                    remaining:
                      description: The number of units that are not finished.
                      format: int64
                      type: integer
                    remainingBytes:
                      description: The number of bytes that still have to be copied.
                      format: int64
                      type: integer
                    total:
                      description: The largest value that `remaining` has had.
                      format: int64
                      type: integer
                    totalBytes:
                      description: The largest value that `remainingBytes` has had.
                      format: int64
                      type: integer
                    unit:
                      description: The thing that is counted, such as `restart` or `replica`.
                      type: string
                  type: object
                quorumRecovery:
                  description: The recovery of a metadata quorum that has lost its majority.
                  properties:
                    generation:
                      description: Increases with each finished recovery.
                      format: int64
                      type: integer
                    message:
                      description: Describes the proposal and what may be lost, or why there is no proposal.
                      type: string
                    phase:
                      description: "`Observing` while nodes may only be restarting, `Proposed` while a plan waits for approval, and `Recovering` after the approval."
                      type: string
                    planId:
                      description: The id with which the proposed recovery can be approved.
                      type: string
                    request:
                      description: The approved request, until the survivor has carried it out. Its format is internal.
                      type: string
                  type: object
                readyReplicas:
                  description: The number of brokers that serve clients. It is absent while it is unknown.
                  format: int32
                  type: integer
                replicas:
                  description: The number of brokers that have a Pod.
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
                selector:
                  description: The label selector of the broker Pods, for the scale subresource.
                  type: string
                summary:
                  description: The texts that `kubectl get` shows. Programs should not parse them.
                  properties:
                    brokers:
                      description: The ready and the desired brokers, such as `2/3`.
                      type: string
                  type: object
                underReplicatedPartitions:
                  description: The number of partitions with a replica that is out of sync. Replicas that are still being added do not count. Internal topics count only if no other topic is affected. It is absent while it is unknown.
                  format: int64
                  type: integer
                upgrade:
                  description: Describes the image and the feature levels of the brokers.
                  properties:
                    availableImage:
                      description: The operator's default image. It is present if the brokers run another image and `spec.image` is not set.
                      type: string
                    finalizedVersion:
                      description: The version to which the feature levels were last raised. Brokers cannot return to an older version.
                      type: string
                    image:
                      description: The most recent image with which all brokers were ready.
                      type: string
                    imageIfOmitted:
                      description: The image that the brokers have run without `spec.image`, and to which they return if you remove that field.
                      type: string
                    images:
                      description: The most recent images that all brokers have run. The current image comes last.
                      items:
                        properties:
                          image:
                            description: The name of the image.
                            type: string
                          levels:
                            additionalProperties:
                              type: string
                            description: The highest level that the image supports for each feature.
                            type: object
                          version:
                            description: The version of the broker in the image.
                            type: string
                        required:
                          - image
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    levels:
                      additionalProperties:
                        type: string
                      description: The feature levels that are in effect.
                      type: object
                    planId:
                      description: The id with which a pending raise of the feature levels can be approved.
                      type: string
                    since:
                      description: The time since which all brokers have run that image.
                      format: date-time
                      type: string
                    version:
                      description: The version of the broker in that image.
                      type: string
                  type: object
                volumePlanId:
                  description: The id with which the replacement of volumes can be approved. It is present while a volume is larger than the spec allows or has another class.
                  type: string
              type: object
          type: object
          x-kubernetes-validations:
            - message: A Cluster's name must be at most 40 lower case letters, digits and dashes and begin with a letter, because Services are named after it. Choose another name.
              rule: "self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(self.metadata.name) <= 40"
      served: true
      storage: true
      subresources:
        scale:
          labelSelectorPath: .status.selector
          specReplicasPath: .spec.brokers
          statusReplicasPath: .status.replicas
        status: {}

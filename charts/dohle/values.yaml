# The image of the operator. An empty tag means the chart's appVersion.
image:
  repository: localhost/dohle-operator
  tag: ""
  pullPolicy: IfNotPresent
# The broker image for new Clusters without spec.image. Existing Clusters keep their image, unless they set
# spec.upgrade.defaultImage to Follow.
brokerImage:
  repository: localhost/dohle-broker
  tag: ""
# The default of a Cluster's spec.podTemplate.userIds. With Fixed, brokers run as user 65532. With Platform, their
# Pods name no ids, as OpenShift requires. The value auto means Platform on OpenShift, and Fixed elsewhere.
brokerUserIds: auto
# The Secrets for pulling the operator's image. Each Cluster has its own spec.imagePullSecrets.
imagePullSecrets: []

# The second replica is a standby, which takes over within 20 seconds if the leader or its Node fails.
replicas: 2

leaderElection:
  # A standby takes the Lease if it was not renewed for this time, which must exceed renewDeadlineSeconds.
  leaseDurationSeconds: 15
  # The leader acts for this time after a renewal. It must exceed twice retryPeriodSeconds.
  renewDeadlineSeconds: 10
  # The interval at which the Lease is renewed or checked.
  retryPeriodSeconds: 2
  # Adds a FlowSchema, so that a busy API server does not queue renewals behind the operator's other requests.
  # A FlowSchema has no namespace, so the chart adds it only for all namespaces, and only with rbac.create.
  flowSchema: true

watch:
  # If false, the operator watches all namespaces and needs a ClusterRole. If true, it watches one namespace with
  # a Role.
  namespaced: false
  # The namespace to watch if `namespaced` is true. An empty value means the release's namespace.
  namespace: ""
  # Watches these namespaces instead, with a Role in each of them. If you create one of them later, run
  # `helm upgrade --reuse-values`.
  namespaces: []

# The namespaces whose Topics may use spec.bootstrapServers, or ["*"] for all. The author of such a Topic can make
# the operator connect to any address, so list only namespaces that you trust.
bootstrapServersNamespaces: []

crds:
  # Installs and upgrades the CRDs, unless they were installed by another release or without Helm. Uninstalling
  # the chart keeps the CRDs, and therefore all Clusters and Topics.
  install: true
  # Takes over CRDs that this release did not install. Pass --take-ownership to Helm as well.
  takeOwnership: false

rbac:
  create: true
  # Adds a ClusterRole that lets the operator read Nodes and get PersistentVolumes. The operator needs it to find the
  # racks of brokers (spec.rack), to recover from lost Nodes (spec.healing), and to spread brokers or its own replicas
  # that share a Node.
  # The value is true, false or auto.
  # With auto, the chart adds the ClusterRole if the operator watches all namespaces.
  # The ClusterRole also lets the operator list StorageClasses, so that it can report a missing class at once.
  readNodes: auto
  # Extends that ClusterRole to listing and patching PersistentVolumes. The operator can then save the volume of a
  # claim that was deleted by mistake.
  retainVolumes: true
  # If the operator watches selected namespaces other than its own, adds a ClusterRole with which it can remove its
  # finalizers after one of them has been deleted together with its Role. Set it to false if you may not create
  # cluster-wide objects. You must then remove a namespace from the list, and its finalizers, before you delete it.
  # The value is true, false or auto. With auto, the chart adds the ClusterRole from Kubernetes 1.30 on, where an admission
  # policy keeps the operator from changing the objects of other namespaces.
  releaseNamespaces: auto
  # Lets the built-in roles view, edit and admin work with Clusters, Topics and Users. An editor can then create
  # Users, and so gain access to records. The value is true, false or auto.
  # With auto, the chart adds these ClusterRoles if the operator watches all namespaces.
  aggregatedRoles: auto
  # Lets the operator manage the TCPRoutes and TLSRoutes of listeners of type Gateway. The CRDs need not be installed.
  gatewayRoutes: true
serviceAccount:
  create: true
  # An empty name means the name of the Deployment.
  name: ""
  annotations: {}

nameOverride: ""
fullnameOverride: ""

# Additional arguments for the operator, such as --log-format=json.
extraArgs: []

# The operator needs about 25 MiB, and 3 MiB for every 1,000 partitions in its Clusters. One namespace may use
# half of the memory limit.
resources:
  requests: {cpu: 50m, memory: 32Mi}
  limits: {memory: 512Mi}
# Additions to the security context of the operator's Pod, the test Pod and the uninstall Job, such as runAsUser.
podSecurityContext: {}
podLabels: {}
podAnnotations: {}
nodeSelector: {}
# Kubernetes would otherwise leave the operator on a lost Node for five minutes, just when the brokers of that
# Node need it. Keep these two entries if you add your own.
tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 15}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 15}
affinity: {}
# If this is empty, the replicas run on different Nodes whenever more than one Node accepts them.
topologySpreadConstraints: []
priorityClassName: ""

# Each `enabled` is true, false or auto. With auto, the chart creates the object if the API of the Prometheus
# Operator (monitoring.coreos.com/v1) exists.
monitoring:
  # Scrapes the operator.
  serviceMonitor: {enabled: auto, labels: {}, interval: 30s}
  # Scrapes the brokers of all Clusters.
  podMonitor: {enabled: auto, labels: {}, interval: 30s}
  # Makes the PodMonitor add the labels by which Strimzi's Grafana dashboards select series.
  strimziLabels: false
  # Installs the alerts and the recording rules. If runbookUrl is set, each alert gets it as the annotation
  # runbook_url, with {alert} replaced by the name of the alert.
  rules: {enabled: auto, labels: {}, runbookUrl: ""}
  # Installs the dashboards as ConfigMaps, which Grafana's sidecar finds by this label.
  dashboards:
    enabled: auto
    label: grafana_dashboard
    labelValue: "1"
    annotations: {}

apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
  name: demo-broker
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
---
apiVersion: v1
data:
  server.properties: |
    # Written by dohle-operator from the Cluster's spec: change it there.
    controller.listener.names=CONTROLLER
    default.replication.factor=3
    dohle.cluster.id=AAAAAAAAQACAAAAAAAAAAQ
    dohle.cluster.id.enforced=true
    inter.broker.listener.name=INTERNAL
    listener.security.protocol.map=INTERNAL:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT
    min.insync.replicas=2
    offsets.topic.replication.factor=3
    process.roles=broker,controller
    share.coordinator.state.topic.min.isr=2
    share.coordinator.state.topic.replication.factor=3
    transaction.state.log.min.isr=2
    transaction.state.log.replication.factor=3
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
  name: demo-config
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
---
apiVersion: v1
data:
  server.properties: |
    # Written by dohle-operator from the Cluster's spec: change it there.
    controller.listener.names=CONTROLLER
    default.replication.factor=3
    dohle.cluster.id=AAAAAAAAQACAAAAAAAAAAQ
    dohle.cluster.id.enforced=true
    inter.broker.listener.name=INTERNAL
    listener.security.protocol.map=INTERNAL:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT
    min.insync.replicas=2
    offsets.topic.replication.factor=3
    process.roles=broker,controller
    share.coordinator.state.topic.min.isr=2
    share.coordinator.state.topic.replication.factor=3
    transaction.state.log.min.isr=2
    transaction.state.log.replication.factor=3
immutable: true
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
  name: demo-config-90cd1700234f6f2f
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    dohle.dev/desired-state: "138a6e6ac1f9af12"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
  name: demo-brokers
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  clusterIP: None
  ports:
    - name: internal
      port: 9092
      protocol: TCP
      targetPort: internal
    - name: outside
      port: 9094
      protocol: TCP
      targetPort: outside
    - name: controller
      port: 9093
      protocol: TCP
      targetPort: controller
    - name: metrics
      port: 9404
      protocol: TCP
      targetPort: metrics
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: broker
    dohle.dev/cluster: demo
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    dohle.dev/desired-state: "9b918305d18e7793"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
  name: demo-bootstrap
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  ports:
    - name: internal
      port: 9092
      protocol: TCP
      targetPort: internal
  selector:
    app.kubernetes.io/component: broker
    dohle.dev/cluster: demo
  type: ClusterIP
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    dohle.dev/desired-state: "920abeb1408f85bb"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
  name: demo-outside-bootstrap
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  externalTrafficPolicy: Cluster
  ports:
    - name: outside
      port: 9094
      protocol: TCP
      targetPort: outside
  selector:
    app.kubernetes.io/component: broker
    dohle.dev/cluster: demo
  type: NodePort
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    dohle.dev/desired-state: dbb08dd3e7d53fdc
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "0"
    dohle.dev/cluster: demo
  name: demo-outside-0
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  externalTrafficPolicy: Local
  ports:
    - name: outside
      port: 9094
      protocol: TCP
      targetPort: outside
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: broker
    dohle.dev/broker-id: "0"
    dohle.dev/cluster: demo
  type: NodePort
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    dohle.dev/desired-state: "0f1a7705a4bb8026"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "1"
    dohle.dev/cluster: demo
  name: demo-outside-1
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  externalTrafficPolicy: Local
  ports:
    - name: outside
      port: 9094
      protocol: TCP
      targetPort: outside
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: broker
    dohle.dev/broker-id: "1"
    dohle.dev/cluster: demo
  type: NodePort
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    dohle.dev/desired-state: "452aa3f7e89ae918"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "2"
    dohle.dev/cluster: demo
  name: demo-outside-2
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  externalTrafficPolicy: Local
  ports:
    - name: outside
      port: 9094
      protocol: TCP
      targetPort: outside
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: broker
    dohle.dev/broker-id: "2"
    dohle.dev/cluster: demo
  type: NodePort
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    dohle.dev/desired-state: "68aef3bcc9ed7746"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "3"
    dohle.dev/cluster: demo
  name: demo-outside-3
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  externalTrafficPolicy: Local
  ports:
    - name: outside
      port: 9094
      protocol: TCP
      targetPort: outside
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: broker
    dohle.dev/broker-id: "3"
    dohle.dev/cluster: demo
  type: NodePort
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
  name: demo
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  minAvailable: 3
  selector:
    matchLabels:
      app.kubernetes.io/component: broker
      dohle.dev/cluster: demo
  unhealthyPodEvictionPolicy: IfHealthyBudget
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    dohle.dev/cluster-id: AAAAAAAAQACAAAAAAAAAAQ
    dohle.dev/formed: "true"
    dohle.dev/initial-voter: "true"
    dohle.dev/initial-voters: "0,1,2"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "0"
    dohle.dev/cluster: demo
  name: data-demo-0
  namespace: kafka
spec:
  accessModes:
    - ReadWriteOnce
  resources:
    requests:
      storage: "10Gi"
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    dohle.dev/desired-state: "768bbb911339570b"
    dohle.dev/initial-controllers: ""
    dohle.dev/pod-settings: "{\"authorization\":null,\"config\":{},\"controllers.resources\":null,\"defaultReplicas\":3,\"image\":\"dohle-broker:latest\",\"imagePullPolicy\":\"IfNotPresent\",\"imagePullSecrets\":null,\"internalTls\":\"Disabled\",\"listeners\":[{\"name\":\"internal\",\"port\":9092,\"type\":\"Internal\"},{\"name\":\"outside\",\"nodePort\":30000,\"port\":9094,\"type\":\"NodePort\"}],\"objectStorage\":null,\"podTemplate\":\"\",\"podTemplate.livenessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.readinessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.spec.affinity\":null,\"podTemplate.spec.nodeSelector\":null,\"podTemplate.spec.priorityClassName\":null,\"podTemplate.spec.terminationGracePeriodSeconds\":60,\"podTemplate.spec.tolerations\":null,\"podTemplate.spec.topologySpreadConstraints\":null,\"quorum\":{\"id\":\"AAAAAAAAQACAAAAAAAAAAQ\",\"initialVoters\":\"0,1,2\"},\"rack.topologyKey\":null,\"resources\":{\"requests\":{\"cpu\":\"100m\",\"memory\":\"128Mi\"}},\"roll\":\"\",\"storage.volumes\":[{\"name\":\"data\"}]}"
    dohle.dev/revision: d9a03f73ffb82f30
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "0"
    dohle.dev/cluster: demo
  name: demo-broker-0
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - podAffinityTerm:
            labelSelector:
              matchLabels:
                app.kubernetes.io/component: broker
                dohle.dev/cluster: demo
            topologyKey: kubernetes.io/hostname
          weight: 100
  automountServiceAccountToken: false
  containers:
    - args:
        - /etc/dohle/server.properties
        - "--override"
        - node.id=$(BROKER_ID)
        - "--override"
        - controller.quorum.bootstrap.servers=demo-broker-0.kafka.svc:9093,demo-broker-1.kafka.svc:9093,demo-broker-2.kafka.svc:9093,demo-broker-3.kafka.svc:9093,demo-brokers.kafka.svc:9093
        - "--override"
        - dohle.quorum.recovery.file=/etc/dohle-pod/quorum-recovery
        - "--override"
        - dohle.initial.controllers=$(INITIAL_CONTROLLERS)
        - "--override"
        - listeners=INTERNAL://:9092,OUTSIDE://:9094,CONTROLLER://:9093
        - "--override"
        - advertised.listeners=INTERNAL://demo-broker-0.kafka.svc:9092,OUTSIDE://[$(NODE_IP)]:30000,CONTROLLER://demo-broker-0.kafka.svc:9093
        - "--override"
        - log.dirs=/var/lib/dohle/data/log
        - "--override"
        - metrics.port=9404
        - "--override"
        - dohle.listeners.locked=true
      command:
        - /dohle-broker
      env:
        - name: BROKER_ID
          value: "0"
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: NODE_IP
          valueFrom:
            fieldRef:
              fieldPath: status.hostIP
        - name: DOHLE_EXIT_DELAY_SECONDS
          value: "3"
        - name: INITIAL_CONTROLLERS
          valueFrom:
            fieldRef:
              fieldPath: metadata.annotations['dohle.dev/initial-controllers']
      image: dohle-broker:latest
      imagePullPolicy: IfNotPresent
      livenessProbe:
        failureThreshold: 6
        httpGet:
          path: /healthz
          port: metrics
          scheme: HTTP
        periodSeconds: 5
        timeoutSeconds: 3
      name: broker
      ports:
        - containerPort: 9092
          name: internal
          protocol: TCP
        - containerPort: 9094
          name: outside
          protocol: TCP
        - containerPort: 9093
          name: controller
          protocol: TCP
        - containerPort: 9404
          name: metrics
          protocol: TCP
      readinessProbe:
        failureThreshold: 6
        httpGet:
          path: /readyz
          port: metrics
          scheme: HTTP
        periodSeconds: 5
        timeoutSeconds: 3
      resources:
        requests:
          cpu: "100m"
          memory: "128Mi"
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
            - ALL
        readOnlyRootFilesystem: true
      startupProbe:
        failureThreshold: 3600
        httpGet:
          path: /readyz
          port: metrics
          scheme: HTTP
        periodSeconds: 1
        timeoutSeconds: 3
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - mountPath: /etc/dohle
          name: config
          readOnly: true
        - mountPath: /var/lib/dohle/data
          name: volume-data
        - mountPath: /etc/dohle-pod
          name: pod
          readOnly: true
  enableServiceLinks: false
  hostAliases:
    - hostnames:
        - demo-broker-0.kafka.svc
      ip: "127.0.0.1"
  restartPolicy: Always
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  serviceAccountName: demo-broker
  terminationGracePeriodSeconds: 60
  topologySpreadConstraints:
    - labelSelector:
        matchLabels:
          app.kubernetes.io/component: broker
          dohle.dev/cluster: demo
      maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
  volumes:
    - configMap:
        name: demo-config-90cd1700234f6f2f
      name: config
    - name: volume-data
      persistentVolumeClaim:
        claimName: data-demo-0
    - downwardAPI:
        items:
          - fieldRef:
              fieldPath: metadata.annotations['dohle.dev/quorum-recovery']
            path: quorum-recovery
      name: pod
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    dohle.dev/cluster-id: AAAAAAAAQACAAAAAAAAAAQ
    dohle.dev/formed: "true"
    dohle.dev/initial-voter: "true"
    dohle.dev/initial-voters: "0,1,2"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "1"
    dohle.dev/cluster: demo
  name: data-demo-1
  namespace: kafka
spec:
  accessModes:
    - ReadWriteOnce
  resources:
    requests:
      storage: "10Gi"
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    dohle.dev/desired-state: "71965d1d7ab42469"
    dohle.dev/initial-controllers: ""
    dohle.dev/pod-settings: "{\"authorization\":null,\"config\":{},\"controllers.resources\":null,\"defaultReplicas\":3,\"image\":\"dohle-broker:latest\",\"imagePullPolicy\":\"IfNotPresent\",\"imagePullSecrets\":null,\"internalTls\":\"Disabled\",\"listeners\":[{\"name\":\"internal\",\"port\":9092,\"type\":\"Internal\"},{\"name\":\"outside\",\"nodePort\":30001,\"port\":9094,\"type\":\"NodePort\"}],\"objectStorage\":null,\"podTemplate\":\"\",\"podTemplate.livenessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.readinessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.spec.affinity\":null,\"podTemplate.spec.nodeSelector\":null,\"podTemplate.spec.priorityClassName\":null,\"podTemplate.spec.terminationGracePeriodSeconds\":60,\"podTemplate.spec.tolerations\":null,\"podTemplate.spec.topologySpreadConstraints\":null,\"quorum\":{\"id\":\"AAAAAAAAQACAAAAAAAAAAQ\",\"initialVoters\":\"0,1,2\"},\"rack.topologyKey\":null,\"resources\":{\"requests\":{\"cpu\":\"100m\",\"memory\":\"128Mi\"}},\"roll\":\"\",\"storage.volumes\":[{\"name\":\"data\"}]}"
    dohle.dev/revision: "2abfd4d2612138c4"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "1"
    dohle.dev/cluster: demo
  name: demo-broker-1
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - podAffinityTerm:
            labelSelector:
              matchLabels:
                app.kubernetes.io/component: broker
                dohle.dev/cluster: demo
            topologyKey: kubernetes.io/hostname
          weight: 100
  automountServiceAccountToken: false
  containers:
    - args:
        - /etc/dohle/server.properties
        - "--override"
        - node.id=$(BROKER_ID)
        - "--override"
        - controller.quorum.bootstrap.servers=demo-broker-0.kafka.svc:9093,demo-broker-1.kafka.svc:9093,demo-broker-2.kafka.svc:9093,demo-broker-3.kafka.svc:9093,demo-brokers.kafka.svc:9093
        - "--override"
        - dohle.quorum.recovery.file=/etc/dohle-pod/quorum-recovery
        - "--override"
        - dohle.initial.controllers=$(INITIAL_CONTROLLERS)
        - "--override"
        - listeners=INTERNAL://:9092,OUTSIDE://:9094,CONTROLLER://:9093
        - "--override"
        - advertised.listeners=INTERNAL://demo-broker-1.kafka.svc:9092,OUTSIDE://[$(NODE_IP)]:30001,CONTROLLER://demo-broker-1.kafka.svc:9093
        - "--override"
        - log.dirs=/var/lib/dohle/data/log
        - "--override"
        - metrics.port=9404
        - "--override"
        - dohle.listeners.locked=true
      command:
        - /dohle-broker
      env:
        - name: BROKER_ID
          value: "1"
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: NODE_IP
          valueFrom:
            fieldRef:
              fieldPath: status.hostIP
        - name: DOHLE_EXIT_DELAY_SECONDS
          value: "3"
        - name: INITIAL_CONTROLLERS
          valueFrom:
            fieldRef:
              fieldPath: metadata.annotations['dohle.dev/initial-controllers']
      image: dohle-broker:latest
      imagePullPolicy: IfNotPresent
      livenessProbe:
        failureThreshold: 6
        httpGet:
          path: /healthz
          port: metrics
          scheme: HTTP
        periodSeconds: 5
        timeoutSeconds: 3
      name: broker
      ports:
        - containerPort: 9092
          name: internal
          protocol: TCP
        - containerPort: 9094
          name: outside
          protocol: TCP
        - containerPort: 9093
          name: controller
          protocol: TCP
        - containerPort: 9404
          name: metrics
          protocol: TCP
      readinessProbe:
        failureThreshold: 6
        httpGet:
          path: /readyz
          port: metrics
          scheme: HTTP
        periodSeconds: 5
        timeoutSeconds: 3
      resources:
        requests:
          cpu: "100m"
          memory: "128Mi"
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
            - ALL
        readOnlyRootFilesystem: true
      startupProbe:
        failureThreshold: 3600
        httpGet:
          path: /readyz
          port: metrics
          scheme: HTTP
        periodSeconds: 1
        timeoutSeconds: 3
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - mountPath: /etc/dohle
          name: config
          readOnly: true
        - mountPath: /var/lib/dohle/data
          name: volume-data
        - mountPath: /etc/dohle-pod
          name: pod
          readOnly: true
  enableServiceLinks: false
  hostAliases:
    - hostnames:
        - demo-broker-1.kafka.svc
      ip: "127.0.0.1"
  restartPolicy: Always
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  serviceAccountName: demo-broker
  terminationGracePeriodSeconds: 60
  topologySpreadConstraints:
    - labelSelector:
        matchLabels:
          app.kubernetes.io/component: broker
          dohle.dev/cluster: demo
      maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
  volumes:
    - configMap:
        name: demo-config-90cd1700234f6f2f
      name: config
    - name: volume-data
      persistentVolumeClaim:
        claimName: data-demo-1
    - downwardAPI:
        items:
          - fieldRef:
              fieldPath: metadata.annotations['dohle.dev/quorum-recovery']
            path: quorum-recovery
      name: pod
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    dohle.dev/cluster-id: AAAAAAAAQACAAAAAAAAAAQ
    dohle.dev/formed: "true"
    dohle.dev/initial-voter: "true"
    dohle.dev/initial-voters: "0,1,2"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "2"
    dohle.dev/cluster: demo
  name: data-demo-2
  namespace: kafka
spec:
  accessModes:
    - ReadWriteOnce
  resources:
    requests:
      storage: "10Gi"
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    dohle.dev/desired-state: "3038227c0b040e7b"
    dohle.dev/initial-controllers: ""
    dohle.dev/pod-settings: "{\"authorization\":null,\"config\":{},\"controllers.resources\":null,\"defaultReplicas\":3,\"image\":\"dohle-broker:latest\",\"imagePullPolicy\":\"IfNotPresent\",\"imagePullSecrets\":null,\"internalTls\":\"Disabled\",\"listeners\":[{\"name\":\"internal\",\"port\":9092,\"type\":\"Internal\"},{\"name\":\"outside\",\"nodePort\":30002,\"port\":9094,\"type\":\"NodePort\"}],\"objectStorage\":null,\"podTemplate\":\"\",\"podTemplate.livenessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.readinessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.spec.affinity\":null,\"podTemplate.spec.nodeSelector\":null,\"podTemplate.spec.priorityClassName\":null,\"podTemplate.spec.terminationGracePeriodSeconds\":60,\"podTemplate.spec.tolerations\":null,\"podTemplate.spec.topologySpreadConstraints\":null,\"quorum\":{\"id\":\"AAAAAAAAQACAAAAAAAAAAQ\",\"initialVoters\":\"0,1,2\"},\"rack.topologyKey\":null,\"resources\":{\"requests\":{\"cpu\":\"100m\",\"memory\":\"128Mi\"}},\"roll\":\"\",\"storage.volumes\":[{\"name\":\"data\"}]}"
    dohle.dev/revision: "9ab8ee858c519f84"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "2"
    dohle.dev/cluster: demo
  name: demo-broker-2
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - podAffinityTerm:
            labelSelector:
              matchLabels:
                app.kubernetes.io/component: broker
                dohle.dev/cluster: demo
            topologyKey: kubernetes.io/hostname
          weight: 100
  automountServiceAccountToken: false
  containers:
    - args:
        - /etc/dohle/server.properties
        - "--override"
        - node.id=$(BROKER_ID)
        - "--override"
        - controller.quorum.bootstrap.servers=demo-broker-0.kafka.svc:9093,demo-broker-1.kafka.svc:9093,demo-broker-2.kafka.svc:9093,demo-broker-3.kafka.svc:9093,demo-brokers.kafka.svc:9093
        - "--override"
        - dohle.quorum.recovery.file=/etc/dohle-pod/quorum-recovery
        - "--override"
        - dohle.initial.controllers=$(INITIAL_CONTROLLERS)
        - "--override"
        - listeners=INTERNAL://:9092,OUTSIDE://:9094,CONTROLLER://:9093
        - "--override"
        - advertised.listeners=INTERNAL://demo-broker-2.kafka.svc:9092,OUTSIDE://[$(NODE_IP)]:30002,CONTROLLER://demo-broker-2.kafka.svc:9093
        - "--override"
        - log.dirs=/var/lib/dohle/data/log
        - "--override"
        - metrics.port=9404
        - "--override"
        - dohle.listeners.locked=true
      command:
        - /dohle-broker
      env:
        - name: BROKER_ID
          value: "2"
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: NODE_IP
          valueFrom:
            fieldRef:
              fieldPath: status.hostIP
        - name: DOHLE_EXIT_DELAY_SECONDS
          value: "3"
        - name: INITIAL_CONTROLLERS
          valueFrom:
            fieldRef:
              fieldPath: metadata.annotations['dohle.dev/initial-controllers']
      image: dohle-broker:latest
      imagePullPolicy: IfNotPresent
      livenessProbe:
        failureThreshold: 6
        httpGet:
          path: /healthz
          port: metrics
          scheme: HTTP
        periodSeconds: 5
        timeoutSeconds: 3
      name: broker
      ports:
        - containerPort: 9092
          name: internal
          protocol: TCP
        - containerPort: 9094
          name: outside
          protocol: TCP
        - containerPort: 9093
          name: controller
          protocol: TCP
        - containerPort: 9404
          name: metrics
          protocol: TCP
      readinessProbe:
        failureThreshold: 6
        httpGet:
          path: /readyz
          port: metrics
          scheme: HTTP
        periodSeconds: 5
        timeoutSeconds: 3
      resources:
        requests:
          cpu: "100m"
          memory: "128Mi"
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
            - ALL
        readOnlyRootFilesystem: true
      startupProbe:
        failureThreshold: 3600
        httpGet:
          path: /readyz
          port: metrics
          scheme: HTTP
        periodSeconds: 1
        timeoutSeconds: 3
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - mountPath: /etc/dohle
          name: config
          readOnly: true
        - mountPath: /var/lib/dohle/data
          name: volume-data
        - mountPath: /etc/dohle-pod
          name: pod
          readOnly: true
  enableServiceLinks: false
  hostAliases:
    - hostnames:
        - demo-broker-2.kafka.svc
      ip: "127.0.0.1"
  restartPolicy: Always
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  serviceAccountName: demo-broker
  terminationGracePeriodSeconds: 60
  topologySpreadConstraints:
    - labelSelector:
        matchLabels:
          app.kubernetes.io/component: broker
          dohle.dev/cluster: demo
      maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
  volumes:
    - configMap:
        name: demo-config-90cd1700234f6f2f
      name: config
    - name: volume-data
      persistentVolumeClaim:
        claimName: data-demo-2
    - downwardAPI:
        items:
          - fieldRef:
              fieldPath: metadata.annotations['dohle.dev/quorum-recovery']
            path: quorum-recovery
      name: pod
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    dohle.dev/cluster-id: AAAAAAAAQACAAAAAAAAAAQ
    dohle.dev/formed: "true"
    dohle.dev/initial-voters: "0,1,2"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "3"
    dohle.dev/cluster: demo
  name: data-demo-3
  namespace: kafka
spec:
  accessModes:
    - ReadWriteOnce
  resources:
    requests:
      storage: "10Gi"
---
# blocked: Service demo-outside-3 has no node port yet
apiVersion: v1
kind: Pod
metadata:
  annotations:
    dohle.dev/desired-state: "92a58bda90113b61"
    dohle.dev/pod-settings: "{\"authorization\":null,\"config\":{},\"controllers.resources\":null,\"defaultReplicas\":3,\"image\":\"dohle-broker:latest\",\"imagePullPolicy\":\"IfNotPresent\",\"imagePullSecrets\":null,\"internalTls\":\"Disabled\",\"listeners\":[{\"name\":\"internal\",\"port\":9092,\"type\":\"Internal\"},{\"name\":\"outside\",\"port\":9094,\"type\":\"NodePort\"}],\"objectStorage\":null,\"podTemplate\":\"\",\"podTemplate.livenessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.readinessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.spec.affinity\":null,\"podTemplate.spec.nodeSelector\":null,\"podTemplate.spec.priorityClassName\":null,\"podTemplate.spec.terminationGracePeriodSeconds\":60,\"podTemplate.spec.tolerations\":null,\"podTemplate.spec.topologySpreadConstraints\":null,\"quorum\":{\"id\":\"AAAAAAAAQACAAAAAAAAAAQ\"},\"rack.topologyKey\":null,\"resources\":{\"requests\":{\"cpu\":\"100m\",\"memory\":\"128Mi\"}},\"roll\":\"\",\"storage.volumes\":[{\"name\":\"data\"}]}"
    dohle.dev/revision: "845bdf1b19750a50"
  labels:
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/broker-id: "3"
    dohle.dev/cluster: demo
  name: demo-broker-3
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - podAffinityTerm:
            labelSelector:
              matchLabels:
                app.kubernetes.io/component: broker
                dohle.dev/cluster: demo
            topologyKey: kubernetes.io/hostname
          weight: 100
  automountServiceAccountToken: false
  containers:
    - args:
        - /etc/dohle/server.properties
        - "--override"
        - node.id=$(BROKER_ID)
        - "--override"
        - controller.quorum.bootstrap.servers=demo-broker-0.kafka.svc:9093,demo-broker-1.kafka.svc:9093,demo-broker-2.kafka.svc:9093,demo-broker-3.kafka.svc:9093,demo-brokers.kafka.svc:9093
        - "--override"
        - dohle.quorum.recovery.file=/etc/dohle-pod/quorum-recovery
        - "--override"
        - listeners=INTERNAL://:9092,OUTSIDE://:9094,CONTROLLER://:9093
        - "--override"
        - advertised.listeners=INTERNAL://demo-broker-3.kafka.svc:9092,OUTSIDE://[$(NODE_IP)]:,CONTROLLER://demo-broker-3.kafka.svc:9093
        - "--override"
        - log.dirs=/var/lib/dohle/data/log
        - "--override"
        - metrics.port=9404
        - "--override"
        - dohle.listeners.locked=true
      command:
        - /dohle-broker
      env:
        - name: BROKER_ID
          value: "3"
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: NODE_IP
          valueFrom:
            fieldRef:
              fieldPath: status.hostIP
        - name: DOHLE_EXIT_DELAY_SECONDS
          value: "3"
      image: dohle-broker:latest
      imagePullPolicy: IfNotPresent
      livenessProbe:
        failureThreshold: 6
        httpGet:
          path: /healthz
          port: metrics
          scheme: HTTP
        periodSeconds: 5
        timeoutSeconds: 3
      name: broker
      ports:
        - containerPort: 9092
          name: internal
          protocol: TCP
        - containerPort: 9094
          name: outside
          protocol: TCP
        - containerPort: 9093
          name: controller
          protocol: TCP
        - containerPort: 9404
          name: metrics
          protocol: TCP
      readinessProbe:
        failureThreshold: 6
        httpGet:
          path: /readyz
          port: metrics
          scheme: HTTP
        periodSeconds: 5
        timeoutSeconds: 3
      resources:
        requests:
          cpu: "100m"
          memory: "128Mi"
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
            - ALL
        readOnlyRootFilesystem: true
      startupProbe:
        failureThreshold: 3600
        httpGet:
          path: /readyz
          port: metrics
          scheme: HTTP
        periodSeconds: 1
        timeoutSeconds: 3
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - mountPath: /etc/dohle
          name: config
          readOnly: true
        - mountPath: /var/lib/dohle/data
          name: volume-data
        - mountPath: /etc/dohle-pod
          name: pod
          readOnly: true
  enableServiceLinks: false
  hostAliases:
    - hostnames:
        - demo-broker-3.kafka.svc
      ip: "127.0.0.1"
  restartPolicy: Always
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  serviceAccountName: demo-broker
  terminationGracePeriodSeconds: 60
  topologySpreadConstraints:
    - labelSelector:
        matchLabels:
          app.kubernetes.io/component: broker
          dohle.dev/cluster: demo
      maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
  volumes:
    - configMap:
        name: demo-config-90cd1700234f6f2f
      name: config
    - name: volume-data
      persistentVolumeClaim:
        claimName: data-demo-3
    - downwardAPI:
        items:
          - fieldRef:
              fieldPath: metadata.annotations['dohle.dev/quorum-recovery']
            path: quorum-recovery
      name: pod

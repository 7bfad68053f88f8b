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
    default.replication.factor=1
    dohle.cluster.id=AAAAAAAAQACAAAAAAAAAAQ
    dohle.cluster.id.enforced=true
    inter.broker.listener.name=INTERNAL
    listener.security.protocol.map=INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
    min.insync.replicas=1
    offsets.topic.replication.factor=1
    process.roles=broker,controller
    share.coordinator.state.topic.min.isr=1
    share.coordinator.state.topic.replication.factor=1
    transaction.state.log.min.isr=1
    transaction.state.log.replication.factor=1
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
    default.replication.factor=1
    dohle.cluster.id=AAAAAAAAQACAAAAAAAAAAQ
    dohle.cluster.id.enforced=true
    inter.broker.listener.name=INTERNAL
    listener.security.protocol.map=INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
    min.insync.replicas=1
    offsets.topic.replication.factor=1
    process.roles=broker,controller
    share.coordinator.state.topic.min.isr=1
    share.coordinator.state.topic.replication.factor=1
    transaction.state.log.min.isr=1
    transaction.state.log.replication.factor=1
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
  name: demo-config-25d71cd26af71792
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
    dohle.dev/desired-state: "7507cbf2a5523bb1"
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
    dohle.dev/desired-state: "8600a73463e3212c"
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
      nodePort: 9092
      port: 9092
      protocol: TCP
      targetPort: internal
  selector:
    app.kubernetes.io/component: broker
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
  minAvailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/component: broker
      dohle.dev/cluster: demo
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    dohle.dev/desired-state: "75cfb3b9867a7199"
  labels:
    app.kubernetes.io/component: controller
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
  name: demo-controllers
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
    app.kubernetes.io/component: controller
    dohle.dev/cluster: demo
  type: ClusterIP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: controller
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
  name: demo.controllers
  namespace: kafka
  ownerReferences:
    - apiVersion: dohle.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: Cluster
      name: demo
      uid: "00000000-0000-0000-0000-000000000001"
spec:
  minAvailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/component: controller
      dohle.dev/cluster: demo
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    dohle.dev/cluster-id: AAAAAAAAQACAAAAAAAAAAQ
    dohle.dev/formed: "true"
    dohle.dev/initial-voters: "0"
  labels:
    app.kubernetes.io/component: controller
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
    dohle.dev/controller-id: "1000"
  name: data-demo-controller-1000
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
    dohle.dev/desired-state: f27667e4fdfbb330
    dohle.dev/pod-settings: "{\"authorization\":null,\"config\":{},\"controllers.resources\":null,\"defaultReplicas\":1,\"image\":\"dohle-broker:latest\",\"imagePullPolicy\":\"IfNotPresent\",\"imagePullSecrets\":null,\"internalTls\":\"Disabled\",\"listeners\":\"internal\",\"objectStorage\":null,\"podTemplate\":\"\",\"podTemplate.livenessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.readinessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.spec.affinity\":null,\"podTemplate.spec.nodeSelector\":null,\"podTemplate.spec.priorityClassName\":null,\"podTemplate.spec.terminationGracePeriodSeconds\":60,\"podTemplate.spec.tolerations\":null,\"podTemplate.spec.topologySpreadConstraints\":null,\"quorum\":{\"id\":\"AAAAAAAAQACAAAAAAAAAAQ\",\"roles\":\"controller\"},\"resources\":{\"requests\":{\"cpu\":\"100m\",\"memory\":\"128Mi\"}},\"roll\":\"\"}"
    dohle.dev/revision: "947171e2b36c959f"
  labels:
    app.kubernetes.io/component: controller
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: dohle-operator
    app.kubernetes.io/name: dohle
    app.kubernetes.io/part-of: dohle
    dohle.dev/cluster: demo
    dohle.dev/controller-id: "1000"
  name: demo-controller-1000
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
                app.kubernetes.io/component: controller
                dohle.dev/cluster: demo
            topologyKey: kubernetes.io/hostname
          weight: 100
  automountServiceAccountToken: false
  containers:
    - args:
        - /etc/dohle/server.properties
        - "--override"
        - node.id=$(NODE_ID)
        - "--override"
        - process.roles=controller
        - "--override"
        - controller.quorum.bootstrap.servers=demo-controller-1000.kafka.svc:9093,demo-controller-1001.kafka.svc:9093,demo-controller-1002.kafka.svc:9093,demo-controller-1003.kafka.svc:9093,demo-controller-1004.kafka.svc:9093,demo-broker-0.kafka.svc:9093,demo-broker-1.kafka.svc:9093,demo-broker-2.kafka.svc:9093,demo-broker-3.kafka.svc:9093,demo-broker-4.kafka.svc:9093
        - "--override"
        - dohle.quorum.recovery.file=/etc/dohle-pod/quorum-recovery
        - "--override"
        - listeners=CONTROLLER://$(POD_IP):9093
        - "--override"
        - advertised.listeners=CONTROLLER://demo-controller-1000.kafka.svc:9093
        - "--override"
        - log.dirs=/var/lib/dohle/data/log
        - "--override"
        - metrics.port=9404
        - "--override"
        - metrics.host=$(POD_IP)
        - "--override"
        - dohle.listeners.locked=true
      command:
        - /dohle-broker
      env:
        - name: NODE_ID
          value: "1000"
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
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
          app.kubernetes.io/component: controller
          dohle.dev/cluster: demo
      maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
  volumes:
    - configMap:
        name: demo-config-25d71cd26af71792
      name: config
    - name: volume-data
      persistentVolumeClaim:
        claimName: data-demo-controller-1000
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
    dohle.dev/initial-voters: "0"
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
    dohle.dev/pod-settings: "{\"authorization\":null,\"config\":{},\"controllers.resources\":null,\"defaultReplicas\":1,\"image\":\"dohle-broker:latest\",\"imagePullPolicy\":\"IfNotPresent\",\"imagePullSecrets\":null,\"internalTls\":\"Disabled\",\"listeners\":[{\"name\":\"internal\",\"port\":9092,\"type\":\"Internal\"}],\"objectStorage\":null,\"podTemplate\":\"\",\"podTemplate.livenessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.readinessProbe\":{\"failureThreshold\":6,\"periodSeconds\":5,\"timeoutSeconds\":3},\"podTemplate.spec.affinity\":null,\"podTemplate.spec.nodeSelector\":null,\"podTemplate.spec.priorityClassName\":null,\"podTemplate.spec.terminationGracePeriodSeconds\":60,\"podTemplate.spec.tolerations\":null,\"podTemplate.spec.topologySpreadConstraints\":null,\"quorum\":{\"id\":\"AAAAAAAAQACAAAAAAAAAAQ\",\"initialVoters\":\"0\"},\"rack.topologyKey\":null,\"resources\":{\"requests\":{\"cpu\":\"100m\",\"memory\":\"128Mi\"}},\"roll\":\"\",\"storage.volumes\":[{\"name\":\"data\"}]}"
    dohle.dev/revision: "5544df8b0b70c5fd"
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
        - controller.quorum.bootstrap.servers=demo-controller-1000.kafka.svc:9093,demo-controller-1001.kafka.svc:9093,demo-controller-1002.kafka.svc:9093,demo-controller-1003.kafka.svc:9093,demo-controller-1004.kafka.svc:9093,demo-broker-0.kafka.svc:9093,demo-broker-1.kafka.svc:9093,demo-broker-2.kafka.svc:9093,demo-broker-3.kafka.svc:9093,demo-broker-4.kafka.svc:9093
        - "--override"
        - dohle.quorum.recovery.file=/etc/dohle-pod/quorum-recovery
        - "--override"
        - dohle.initial.controllers=$(INITIAL_CONTROLLERS)
        - "--override"
        - listeners=INTERNAL://$(POD_IP):9092,CONTROLLER://$(POD_IP):9093
        - "--override"
        - advertised.listeners=INTERNAL://[$(POD_IP)]:9092,CONTROLLER://demo-broker-0.kafka.svc:9093
        - "--override"
        - log.dirs=/var/lib/dohle/data/log
        - "--override"
        - metrics.port=9404
        - "--override"
        - metrics.host=$(POD_IP)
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
        name: demo-config-25d71cd26af71792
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

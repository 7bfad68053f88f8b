apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "dohle.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dohle.labels" . | nindent 4 }}
  annotations:
    dohle.dev/lease: {{ include "dohle.lease" . }}
    {{- with include "dohle.watched" . }}
    dohle.dev/namespaces: {{ quote . }}
    {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{- include "dohle.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "dohle.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "dohle.serviceAccount" . }}
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 15
      securityContext: {{- include "dohle.podSecurity" . | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      containers:
        - name: operator
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/dohle-operator]
          args:
            {{- with include "dohle.watched" . }}
            - --watch-namespace={{ . }}
            - --lease-name={{ include "dohle.lease" $ }}
            {{- end }}
            - --broker-image={{ .Values.brokerImage.repository }}:{{ .Values.brokerImage.tag | default .Chart.AppVersion }}
            - --metrics-port=9404
            - --lease-duration={{ .Values.leaderElection.leaseDurationSeconds }}s
            - --lease-renew-deadline={{ .Values.leaderElection.renewDeadlineSeconds }}s
            - --lease-retry-period={{ .Values.leaderElection.retryPeriodSeconds }}s
            - --own-pod-label=app.kubernetes.io/name=dohle-operator
            {{- with .Values.bootstrapServersNamespaces }}
            - {{ printf "--bootstrap-servers-namespaces=%s" (join "," .) | quote }}
            {{- end }}
            {{- if eq (include "dohle.brokerUserIds" .) "Platform" }}
            - --user-ids=Platform
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: MEMORY_LIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory}}}
          ports:
            - {name: metrics, containerPort: 9404}
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 3
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
          securityContext: {{- include "dohle.containerSecurity" . | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- with .Values.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        {{- /* The replicas of one revision share a Node only if no other Node accepts them. They have no disruption budget,
        which would block the drain of the last Node. */}}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {{- include "dohle.selector" . | nindent 14 }}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "dohle.fullname" . }}-metrics
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dohle.labels" . | nindent 4 }}
spec:
  selector: {{- include "dohle.selector" . | nindent 4 }}
  ports:
    - {name: metrics, port: 9404, targetPort: metrics}

{{- /* After `helm uninstall`, no operator removes the finalizers of Topics, so their namespaces could not be deleted. This Job
removes them. It runs after the operator and its permissions are gone, because a running operator would add the finalizers
again. It therefore brings its own ServiceAccount and permissions. It never contacts Kafka. */}}
{{- define "dohle.uninstallMetadata" -}}
labels: {{- include "dohle.labels" (index . 0) | nindent 2 | replace "name: dohle-operator" "name: dohle-uninstall" }}
annotations:
  helm.sh/hook: post-delete
  helm.sh/hook-weight: {{ index . 1 | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- $watched := include "dohle.watched" . }}
{{- $name := printf "%s-uninstall" (include "dohle.fullname" . | trunc 53 | trimSuffix "-") }}
{{- /* Without rbac.create, the user has granted the permissions to the name of the operator's ServiceAccount. */}}
{{- $account := ternary $name (include "dohle.serviceAccount" .) .Values.rbac.create }}
{{- if .Values.rbac.create }}
{{- $kind := ternary "Role" "ClusterRole" (ne $watched "") }}
{{- $roleName := printf "%s-%s" .Release.Namespace $name }}
{{- range $namespace := splitList "," $watched }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $roleName }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  {{- include "dohle.uninstallMetadata" (list $ 0) | nindent 2 }}
rules:
  - apiGroups: [dohle.dev]
    resources: [clusters, topics]
    verbs: [list, patch]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list, patch]
  {{- if not $namespace }}
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ $roleName }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  {{- include "dohle.uninstallMetadata" (list $ 1) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $roleName }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
{{- if or .Values.rbac.create .Values.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account }}
  namespace: {{ .Release.Namespace }}
  {{- include "dohle.uninstallMetadata" (list . 2) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  {{- include "dohle.uninstallMetadata" (list . 3) | nindent 2 }}
spec:
  backoffLimit: 2
  activeDeadlineSeconds: 280
  template:
    metadata:
      labels:
        app.kubernetes.io/name: dohle-uninstall
        app.kubernetes.io/instance: {{ .Release.Name }}
        app.kubernetes.io/part-of: dohle
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $account }}
      automountServiceAccountToken: true
      securityContext: {{- include "dohle.podSecurity" . | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: remove-finalizers
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/dohle-operator]
          args:
            - remove-finalizers
            {{- with $watched }}
            - --watch-namespace={{ . }}
            {{- end }}
          securityContext: {{- include "dohle.containerSecurity" . | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}

{{- /* No operator removes the finalizers in a namespace that the release has ceased to watch, so that namespace could not be
deleted. A Job removes them after `helm uninstall`, and after an upgrade that shortens the list of namespaces. It runs after
the operator's permissions are gone, because the operator would add the finalizers again. It therefore brings its own
ServiceAccount and permissions. It never contacts Kafka. */}}
{{- define "dohle.uninstallMetadata" -}}
labels: {{- include "dohle.labels" (index . 0) | nindent 2 | replace "name: dohle-operator" "name: dohle-uninstall" }}
annotations:
  helm.sh/hook: {{ index . 1 }}
  helm.sh/hook-weight: {{ index . 2 | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- /* The argument has the form (list . HOOK SUFFIX NAMESPACES). An empty string stands for all namespaces. */}}
{{- define "dohle.removeFinalizers" }}
{{- $root := index . 0 }}
{{- $hook := index . 1 }}
{{- $name := printf "%s-%s" (include "dohle.fullname" $root | trunc 53 | trimSuffix "-") (index . 2) }}
{{- $watched := index . 3 }}
{{- with $root }}
{{- /* Without rbac.create, the user has granted the permissions to the name of the operator's ServiceAccount. */}}
{{- $account := ternary $name (include "dohle.serviceAccount" .) .Values.rbac.create }}
{{- if .Values.rbac.create }}
{{- /* Helm stores the hooks in advance, and could not create a Role in a namespace that has been deleted since. */}}
{{- $scopes := ternary "" $watched (ne (include "dohle.releasesNamespaces" (list . $watched)) "") }}
{{- $kind := ternary "Role" "ClusterRole" (ne $scopes "") }}
{{- $roleName := printf "%s-%s" .Release.Namespace $name }}
{{- range $namespace := splitList "," $scopes }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $roleName }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  {{- include "dohle.uninstallMetadata" (list $root $hook 0) | nindent 2 }}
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
  {{- include "dohle.uninstallMetadata" (list $root $hook 1) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $roleName }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ $root.Release.Namespace }}
{{- end }}
{{- end }}
{{- if or .Values.rbac.create .Values.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account }}
  namespace: {{ .Release.Namespace }}
  {{- include "dohle.uninstallMetadata" (list $root $hook 2) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  {{- include "dohle.uninstallMetadata" (list $root $hook 3) | nindent 2 }}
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
{{- end }}
{{- end }}
{{- $watched := include "dohle.watched" . }}
{{- include "dohle.removeFinalizers" (list . "post-delete" "uninstall" $watched) }}
{{- if $watched }}
{{- $running := lookup "apps/v1" "Deployment" .Release.Namespace (include "dohle.fullname" .) }}
{{- $dropped := dig "metadata" "annotations" "dohle.dev/namespaces" "" $running | splitList "," | compact }}
{{- range splitList "," $watched }}{{ $dropped = without $dropped . }}{{ end }}
{{- if include "dohle.releasesNamespaces" (list . (join "," $dropped)) }}
{{- include "dohle.removeFinalizers" (list . "post-upgrade" "unwatch" (join "," $dropped)) }}
{{- end }}
{{- end }}

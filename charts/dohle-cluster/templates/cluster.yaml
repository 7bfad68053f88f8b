apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: {{ include "dohle-cluster.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dohle-cluster.labels" . | nindent 4 }}
  {{- with .Values.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- $spec := .Values.spec }}
{{- /* The autoscaler owns `brokers`, so the value applies only to a new Cluster. An existing one keeps its number. */}}
{{- if and $spec.autoscaling (not $spec.autoscaling.dryRun) }}
{{- $live := lookup "dohle.dev/v1alpha1" "Cluster" .Release.Namespace (include "dohle-cluster.name" .) }}
{{- $initial := and $spec.brokers (max $spec.brokers ($spec.autoscaling.minBrokers | default 1)) }}
{{- with dig "spec" "brokers" $initial $live }}
{{- $spec = merge (dict "brokers" (int .)) $spec }}
{{- end }}
{{- end }}
spec: {{- toYaml $spec | nindent 2 }}
{{- range $kind, $specs := dict "Topic" .Values.topics "User" .Values.users }}
{{- range $name, $spec := $specs }}
---
apiVersion: dohle.dev/v1alpha1
kind: {{ $kind }}
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "dohle-cluster.labels" $ | nindent 4 }}
spec: {{- merge (dict "cluster" (include "dohle-cluster.name" $)) ($spec | default dict) | toYaml | nindent 2 }}
{{- end }}
{{- end }}

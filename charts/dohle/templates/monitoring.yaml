{{- $name := include "dohle.fullname" . }}
{{- if include "dohle.monitors" (list . "serviceMonitor") }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "dohle.labels" . | nindent 4 }}
    {{- with .Values.monitoring.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "dohle.selector" . | nindent 6 }}
  endpoints:
    # honorLabels keeps the label `namespace`, which names the namespace of the measured resource.
    - {port: metrics, interval: {{ .Values.monitoring.serviceMonitor.interval }}, honorLabels: true}
{{- end }}
{{- if include "dohle.monitors" (list . "podMonitor") }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-brokers
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "dohle.labels" . | nindent 4 }}
    {{- with .Values.monitoring.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  namespaceSelector:
    {{- with include "dohle.watched" . }}
    matchNames: {{ splitList "," . | toJson }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: dohle
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [broker, controller]}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .Values.monitoring.podMonitor.interval }}
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_label_dohle_dev_cluster], targetLabel: dohle_cluster}
        # For a dedicated controller, dohle_broker holds the controller's id.
        - {sourceLabels: [__meta_kubernetes_pod_label_dohle_dev_broker_id, __meta_kubernetes_pod_label_dohle_dev_controller_id], separator: "", targetLabel: dohle_broker}
        {{- if .Values.monitoring.strimziLabels }}
        - {sourceLabels: [__meta_kubernetes_pod_label_dohle_dev_cluster], targetLabel: strimzi_io_cluster}
        - {sourceLabels: [__meta_kubernetes_pod_label_dohle_dev_cluster], targetLabel: strimzi_io_name, replacement: $1-kafka}
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: kubernetes_pod_name}
      metricRelabelings:
        # Strimzi's dashboards select this one metric by the name that Strimzi gives to its container.
        - {sourceLabels: [__name__], regex: process_open_fds, targetLabel: container, replacement: kafka}
        {{- end }}
{{- end }}
{{- if include "dohle.monitors" (list . "rules") }}
{{- range $path, $_ := .Files.Glob "files/rules/*.yaml" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}-{{ base $path | trimSuffix ".yaml" }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "dohle.labels" $ | nindent 4 }}
    {{- with $.Values.monitoring.rules.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- $rules := $.Files.Get $path }}
  {{- with $.Values.monitoring.rules.runbookUrl }}
  {{- $url := . | replace "$" "$$" | replace "{alert}" "${2}" | quote }}
  {{- $rules = regexReplaceAll "( +)runbook: docs/runbooks/(\\w+)\\.md" $rules (printf "${0}\n${1}runbook_url: %s" $url) }}
  {{- end }}
  {{- $rules | nindent 2 }}
{{- end }}
{{- end }}
{{- if include "dohle.monitors" (list . "dashboards") }}
{{- with .Values.monitoring.dashboards }}
{{- $dashboards := . }}
{{- range $path, $_ := $.Files.Glob "files/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard-{{ base $path | trimSuffix ".json" }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "dohle.labels" $ | nindent 4 }}
    {{ $dashboards.label }}: {{ $dashboards.labelValue | quote }}
  {{- with $dashboards.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  {{- /* Grafana's sidecar writes the keys of all ConfigMaps into one directory, so each key must be unique. */}}
  dohle-{{ base $path }}: |
    {{- $.Files.Get $path | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The chart creates the Lease so that uninstalling the release deletes it. The operator also creates the Lease if it is
missing. Helm would reject such a Lease, so the chart leaves it out in that case. */}}
{{- $name := include "dohle.lease" . }}
{{- $there := lookup "coordination.k8s.io/v1" "Lease" .Release.Namespace $name }}
{{- if or (not $there) (eq .Release.Name (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $there)) }}
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dohle.labels" . | nindent 4 }}
{{- end }}

{{- /* The chart creates the Lease so that uninstalling the release deletes it. The operator also creates the Lease if it is
missing. Helm would reject such a Lease, so the chart leaves it out in that case. */}}
{{- $name := include "dohle.lease" . }}
{{- /* A rolling update runs old and new replicas together. With different Leases both would lead. */}}
{{- $deployment := include "dohle.fullname" . }}
{{- $running := lookup "apps/v1" "Deployment" .Release.Namespace $deployment }}
{{- $previous := dig "metadata" "annotations" "dohle.dev/lease" $name $running }}
{{- if and (dig "status" "replicas" 0 $running) (ne $previous $name) }}
{{- fail (printf "This upgrade changes the operator's Lease from %s to %s, so an old and a new replica would both act. Run `kubectl -n %s scale deployment %s --replicas=0`, and upgrade again. The brokers keep running." $previous $name .Release.Namespace $deployment) }}
{{- end }}
{{- $there := lookup "coordination.k8s.io/v1" "Lease" .Release.Namespace $name }}
{{- if or (not $there) (eq .Release.Name (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $there)) }}
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dohle.labels" . | nindent 4 }}
{{- end }}

{{- define "dohle-cluster.name" -}}
{{- .Values.name | default .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{- define "dohle-cluster.labels" -}}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/part-of: dohle
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.labels }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* Renders "true" if the argument is a protection that is stated and not disabled, and otherwise nothing. */}}
{{- define "dohle-cluster.enabled" -}}
{{- if kindIs "map" . }}{{ if dig "enabled" true . }}true{{ end }}{{ end }}
{{- end }}

# `helm test` runs this Pod. It checks that the cluster responds through its bootstrap Service, and that every
# partition of the topics has a leader.
{{- $topics := list }}
{{- range $name, $spec := .Values.topics }}
{{- $topics = append $topics (get ($spec | default dict) "topicName" | default $name) }}
{{- end }}
{{- $port := 0 }}
{{- range .Values.spec.listeners | default (list (dict "name" "internal")) }}
{{- $plaintext := not (or (include "dohle-cluster.enabled" .tls) (include "dohle-cluster.enabled" .authentication)) }}
{{- $chosen := ternary (eq .name ($.Values.test.listener | default "")) $plaintext (not (empty $.Values.test.listener)) }}
{{- if and $chosen (not $port) (eq (.type | default "Internal" | lower) "internal") }}{{ $port = .port | default 9092 }}{{ end }}
{{- end }}
{{- if and .Values.test.listener (not $port) }}{{ fail "test.listener must name a listener of type Internal." }}{{ end }}
{{- if and $port (or .Values.test.args (not (include "dohle-cluster.enabled" .Values.spec.authorization))) }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "dohle-cluster.name" . }}-test
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dohle-cluster.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- with .Values.test.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- $security := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
  securityContext: {{- mergeOverwrite $security (.Values.test.podSecurityContext | default dict) | toYaml | nindent 4 }}
  containers:
    - name: check
      {{- with .Values.test.image }}
      image: {{ printf "%s:%s" .repository (.tag | default $.Chart.AppVersion) }}
      imagePullPolicy: {{ .pullPolicy }}
      {{- end }}
      command: [/dohle-operator]
      args:
        - check
        - --bootstrap={{ include "dohle-cluster.name" . }}-bootstrap:{{ $port }}
        {{- with $topics }}
        - --topics={{ join "," . }}
        {{- end }}
        {{- range .Values.test.args }}
        - {{ quote . }}
        {{- end }}
      {{- with .Values.test.secretNames }}
      volumeMounts:
        {{- range $index, $name := . }}
        - {name: secret-{{ $index }}, mountPath: /etc/dohle-test/{{ $name }}, readOnly: true}
        {{- end }}
      {{- end }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 64Mi}}
  {{- with .Values.test.secretNames }}
  volumes:
    {{- range $index, $name := . }}
    - {name: secret-{{ $index }}, secret: {secretName: {{ quote $name }}}}
    {{- end }}
  {{- end }}
{{- end }}

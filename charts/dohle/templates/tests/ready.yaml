# `helm test` runs this Pod. It checks through the operator's Service that the operator is ready.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "dohle.fullname" . }}-test
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dohle.labels" . | nindent 4 | replace "name: dohle-operator" "name: dohle-test" }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext: {{- include "dohle.podSecurity" . | nindent 4 }}
  containers:
    - name: check
      image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [/dohle-operator]
      args: [check, --ready, "{{ include "dohle.fullname" . }}-metrics:9404"]
      securityContext: {{- include "dohle.containerSecurity" . | nindent 8 }}
      resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 64Mi}}

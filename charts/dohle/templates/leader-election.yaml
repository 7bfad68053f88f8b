{{- $election := .Values.leaderElection }}
{{- if le (int $election.leaseDurationSeconds) (int $election.renewDeadlineSeconds) }}
{{- fail "leaderElection.leaseDurationSeconds must exceed leaderElection.renewDeadlineSeconds." }}
{{- end }}
{{- if le (int64 $election.renewDeadlineSeconds) (mul 2 $election.retryPeriodSeconds) }}
{{- fail "leaderElection.renewDeadlineSeconds must exceed twice leaderElection.retryPeriodSeconds." }}
{{- end }}
{{- $served := .Capabilities.APIVersions.Has "flowcontrol.apiserver.k8s.io/v1" }}
{{- if and $election.flowSchema $served .Values.rbac.create (not (include "dohle.watched" .)) }}
{{- /* Kubernetes reserves a priority level for Leases, but uses it only for the controllers in kube-system. */}}
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: {{ .Release.Namespace }}-{{ include "dohle.fullname" . }}-leader
  labels: {{- include "dohle.labels" . | nindent 4 }}
spec:
  priorityLevelConfiguration: {name: leader-election}
  matchingPrecedence: 200
  distinguisherMethod: {type: ByUser}
  rules:
    - subjects:
        - kind: ServiceAccount
          serviceAccount:
            name: {{ include "dohle.serviceAccount" . }}
            namespace: {{ .Release.Namespace }}
      resourceRules:
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          verbs: [get, create, update]
          namespaces: [{{ .Release.Namespace | quote }}]
{{- end }}

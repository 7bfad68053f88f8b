{{- if include "dohle.clusterRoleEnabled" (list . "aggregatedRoles") }}
{{- /* These roles extend the built-in roles view, edit and admin. None of them may write a status,
because the operator keeps state there. */}}
{{- $name := printf "%s-%s" .Release.Namespace (include "dohle.fullname" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-view
  labels:
    {{- include "dohle.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [dohle.dev]
    resources: [{{ include "dohle.kinds" (list . "") }}, {{ include "dohle.kinds" (list . "/status") }}, clusters/scale]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-edit
  labels:
    {{- include "dohle.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [dohle.dev]
    resources: [{{ include "dohle.kinds" (list . "") }}]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
  - apiGroups: [dohle.dev]
    resources: [clusters/scale]
    verbs: [get, update, patch]
{{- end }}

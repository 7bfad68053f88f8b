{{- if .Values.rbac.create }}
{{- $watched := include "dohle.watched" . }}
{{- $name := include "dohle.fullname" . }}
{{- /* A ClusterRole has no namespace, so its name includes the namespace of the release. */}}
{{- $roleName := ternary $name (printf "%s-%s" .Release.Namespace $name) (ne $watched "") }}
{{- $prefix := ternary "" "Cluster" (ne $watched "") }}
{{- $absent := include "dohle.absent" . | splitList "," | compact }}
{{- range $namespace := splitList "," $watched }}
{{- if has $namespace $absent }}{{ continue }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $prefix }}Role
metadata:
  name: {{ $roleName }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels: {{- include "dohle.labels" $ | nindent 4 }}
rules:
  - apiGroups: [dohle.dev]
    resources: [clusters, topics]
    verbs: [update]
  - apiGroups: [""]
    resources: [resourcequotas]
    verbs: [list]
  - apiGroups: [dohle.dev]
    resources: [{{ include "dohle.kinds" (list $ "") }}]
    verbs: [get, list, watch, patch]
  - apiGroups: [dohle.dev]
    resources: [{{ include "dohle.kinds" (list $ "/status") }}, clusters/scale]
    verbs: [get, update, patch]
  {{- /* A restore creates Topics and Users. A rejected request reveals whether a CRD is being deleted. */}}
  - apiGroups: [dohle.dev]
    resources: [{{ include "dohle.kinds" (list $ "") }}]
    verbs: [create]
  - apiGroups: [dohle.dev]
    resources: [clusters/finalizers, topics/finalizers]
    verbs: [update]
  - apiGroups: [""]
    resources: [pods, persistentvolumeclaims, services, configmaps, serviceaccounts]
    verbs: [get, list, watch, create, update, patch, delete]
  {{- /* The operator reads Secrets by name. It must never get the verbs list and watch for them. */}}
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, update, patch, delete]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, update, patch, delete]
  {{- if dig "gatewayRoutes" true $.Values.rbac }}
  - apiGroups: [gateway.networking.k8s.io]
    resources: [tcproutes, tlsroutes]
    verbs: [get, list, create, patch, delete]
  {{- end }}
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, update, patch]
  {{- if not $watched }}
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $prefix }}RoleBinding
metadata:
  name: {{ $roleName }}
  {{- with $namespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels: {{- include "dohle.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $prefix }}Role
  name: {{ $roleName }}
subjects:
  - kind: ServiceAccount
    name: {{ include "dohle.serviceAccount" $ }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- if include "dohle.clusterRoleEnabled" (list . "readNodes") }}
---
{{- /* The operator reads Nodes and PersistentVolumes to find racks, free Nodes and lost volumes. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}-nodes
  labels: {{- include "dohle.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [nodes, persistentvolumes]
    verbs: [get]
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list]
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [list]
  {{- if dig "retainVolumes" true .Values.rbac }}
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [list, patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}-nodes
  labels: {{- include "dohle.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ .Release.Namespace }}-{{ $name }}-nodes
subjects:
  - kind: ServiceAccount
    name: {{ include "dohle.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-leader
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dohle.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    {{- if $watched }}
    resourceNames: [{{ include "dohle.lease" . }}]
    {{- end }}
    verbs: [get, update]
  {{- with $watched }}
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [dohle-topic-deletions-{{ replace "," ", dohle-topic-deletions-" . }}]
    verbs: [list, create, patch, delete]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-leader
  namespace: {{ .Release.Namespace }}
  labels: {{- include "dohle.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-leader
subjects:
  - kind: ServiceAccount
    name: {{ include "dohle.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}

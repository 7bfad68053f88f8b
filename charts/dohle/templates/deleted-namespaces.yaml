{{- /* Kubernetes deletes the operator's Role together with the objects that have the operator's finalizers. The permission to
remove those finalizers must therefore lie outside the namespace. RBAC cannot limit a ClusterRoleBinding to some namespaces,
so an admission policy does that. */}}
{{- $watched := include "dohle.watched" . }}
{{- if include "dohle.releasesNamespaces" (list . $watched) }}
{{- $name := printf "%s-%s-release" .Release.Namespace (include "dohle.fullname" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels: {{- include "dohle.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get, list]
  {{- /* Without watch, the informers of a listed namespace that has no Role would list and fail in a loop. */}}
  - apiGroups: [dohle.dev]
    resources: [clusters, topics]
    verbs: [list, watch, patch]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list, watch, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "dohle.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "dohle.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- if semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "dohle.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: NotIn, values: {{ splitList "," $watched | toJson }}}
    resourceRules:
      - {apiGroups: [dohle.dev], apiVersions: ["*"], operations: [UPDATE], resources: [clusters, topics]}
      - {apiGroups: [""], apiVersions: ["*"], operations: [UPDATE], resources: [persistentvolumeclaims]}
  matchConditions:
    - name: operator
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ include "dohle.serviceAccount" . }}'
  validations:
    - expression: has(namespaceObject.metadata.deletionTimestamp) && has(oldObject.metadata.deletionTimestamp)
      message: The Dohle operator does not watch this namespace, so it may only release the objects after its deletion.
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "dohle.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
{{- end }}

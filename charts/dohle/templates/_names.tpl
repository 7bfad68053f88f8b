{{- define "dohle.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 63 | trimSuffix "-" -}}
{{- else -}}
{{- $name := default .Chart.Name .Values.nameOverride -}}
{{- $prefix := ternary .Release.Name (printf "%s-%s" .Release.Name $name) (contains $name .Release.Name) -}}
{{- printf "%s-operator" ($prefix | trunc 54 | trimSuffix "-") -}}
{{- end -}}
{{- end -}}

{{- define "dohle.serviceAccount" -}}
{{- .Values.serviceAccount.name | default (ternary (include "dohle.fullname" .) "default" .Values.serviceAccount.create) -}}
{{- end -}}

{{- define "dohle.selector" -}}
app.kubernetes.io/name: dohle-operator
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "dohle.labels" -}}
{{ include "dohle.selector" . }}
app.kubernetes.io/component: operator
app.kubernetes.io/part-of: dohle
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* Returns the namespaces that the operator watches, separated by commas, or "" for all namespaces. */}}
{{- define "dohle.watched" -}}
{{- if and .Values.watch.namespaces .Values.watch.namespace -}}
{{- fail "Set either watch.namespaces or watch.namespace, but not both." -}}
{{- else if .Values.watch.namespaces -}}{{ join "," .Values.watch.namespaces }}
{{- else if .Values.watch.namespaced -}}{{ .Values.watch.namespace | default .Release.Namespace }}{{- end -}}
{{- end -}}

{{/* Returns the name of the operator's Lease. It does not depend on the selected namespaces, so they can change during a
rolling update. */}}
{{- define "dohle.lease" -}}
{{- ternary (include "dohle.fullname" .) "dohle-operator" (ne (include "dohle.watched" .) "") -}}
{{- end -}}

{{/* Returns "yes" if the release may have ClusterRoles for removing the finalizers in the given namespaces. The argument
has the form (list . "a,b"). They are useless for the release's own namespace, whose deletion also stops the operator. */}}
{{- define "dohle.releasesNamespaces" -}}
{{- $root := index . 0 -}}
{{- $others := without (index . 1 | splitList ",") "" $root.Release.Namespace -}}
{{- $wanted := dig "releaseNamespaces" "auto" $root.Values.rbac | toString -}}
{{- $can_limit := semverCompare ">=1.30.0-0" $root.Capabilities.KubeVersion.Version -}}
{{- if and $others $root.Values.rbac.create (or (eq $wanted "true") (and (eq $wanted "auto") $can_limit)) -}}yes{{- end -}}
{{- end -}}

{{/* Returns the watched namespaces that are missing or terminating, separated by commas. No Role can be created in them.
The result is empty if Helm cannot look them up, as in `helm template`. */}}
{{- define "dohle.absent" -}}
{{- $watched := include "dohle.watched" . -}}
{{- $absent := list -}}
{{- if include "dohle.releasesNamespaces" (list . $watched) -}}
{{- if lookup "v1" "Namespace" "" "kube-system" -}}
{{- range without (splitList "," $watched) .Release.Namespace -}}
{{- if ne (lookup "v1" "Namespace" "" . | dig "status" "phase" "") "Active" }}{{ $absent = append $absent . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- join "," $absent -}}
{{- end -}}

{{/* Returns "yes" if an optional ClusterRole is enabled. The argument has the form (list . "readNodes"). */}}
{{- define "dohle.clusterRoleEnabled" -}}
{{- $values := (index . 0).Values -}}
{{- $wanted := dig (index . 1) "auto" $values.rbac | toString -}}
{{- if and $values.rbac.create (or (eq $wanted "true") (and (eq $wanted "auto") (not (include "dohle.watched" (index . 0))))) -}}yes{{- end -}}
{{- end -}}

{{/* Returns the default of podTemplate.userIds. Only OpenShift serves security.openshift.io. */}}
{{- define "dohle.brokerUserIds" -}}
{{- $wanted := .Values.brokerUserIds | default "auto" -}}
{{- $detected := ternary "Platform" "Fixed" (.Capabilities.APIVersions.Has "security.openshift.io/v1") -}}
{{- ternary $detected $wanted (eq $wanted "auto") -}}
{{- end -}}

{{/* Returns "yes" if a monitoring object is enabled. The argument has the form (list . "serviceMonitor"). */}}
{{- define "dohle.monitors" -}}
{{- $root := index . 0 -}}
{{- $enabled := toString (index $root.Values.monitoring (index . 1)).enabled -}}
{{- if or (eq $enabled "true") (and (eq $enabled "auto") ($root.Capabilities.APIVersions.Has "monitoring.coreos.com/v1")) -}}yes{{- end -}}
{{- end -}}

{{- define "dohle.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end -}}

{{/* The defaults name no user id. The image's own user applies unless the platform assigns another one. */}}
{{- define "dohle.podSecurity" -}}
{{- $defaults := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- mergeOverwrite $defaults (.Values.podSecurityContext | default dict) | toYaml -}}
{{- end -}}

{{/* Lists the plural names of all CRDs, separated by commas. It takes the root context and a suffix for each name. */}}
{{- define "dohle.kinds" -}}
{{- $names := list }}
{{- range $path, $_ := (first .).Files.Glob "files/crds/*.yaml" }}
{{- $names = append $names (print (base $path | trimSuffix ".dohle.dev.yaml") (last $)) }}
{{- end }}
{{- join ", " $names }}
{{- end }}

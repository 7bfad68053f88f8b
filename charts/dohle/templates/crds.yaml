{{- /* Only the release that installed the CRDs upgrades them, because Helm rejects objects of another release. An upgrade
deletes the objects that a release no longer renders, and deleting a CRD deletes every Cluster or Topic. The CRDs therefore
have the resource policy `keep` (operator/api/crd.cc). */}}
{{- if .Values.crds.install }}
{{- range $path, $_ := .Files.Glob "files/crds/*.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- $there := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" $crd.metadata.name }}
{{- $notes := dig "metadata" "annotations" dict $there }}
{{- $ours := and (eq $.Release.Name (get $notes "meta.helm.sh/release-name")) (eq $.Release.Namespace (get $notes "meta.helm.sh/release-namespace")) }}
{{- if or (not $there) $ours $.Values.crds.takeOwnership }}
---
{{ toYaml $crd }}
{{- else if and $.Release.IsUpgrade (ne (get $notes "helm.sh/resource-policy") "keep") }}
{{- fail (printf "the CRD %s isn't marked to be kept: run `kubectl annotate crd %s helm.sh/resource-policy=keep` first" $crd.metadata.name $crd.metadata.name) }}
{{- end }}
{{- end }}
{{- end }}

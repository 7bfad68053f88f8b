apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - operator.yaml
# `helm template` labels the objects as managed by Helm, which is wrong for these manifests.
labels:
  - pairs: {app.kubernetes.io/managed-by: kustomize}
    includeTemplates: true

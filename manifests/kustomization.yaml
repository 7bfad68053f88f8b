# Written by dohle-crd from operator/api; don't edit.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - crds/clusters.dohle.dev.yaml
  - crds/topics.dohle.dev.yaml
  - crds/users.dohle.dev.yaml
  - operator

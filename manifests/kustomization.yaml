# `kubectl apply --server-side -k manifests` installs the CRDs, and the operator in the namespace dohle-system.
# It does not apply the samples.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - crds/clusters.dohle.dev.yaml
  - crds/topics.dohle.dev.yaml
  - crds/users.dohle.dev.yaml
  - operator

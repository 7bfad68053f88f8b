# This cluster serves clients outside Kubernetes through one bootstrap load balancer and one load balancer for
# each broker. Dohle does not authenticate clients, so expose it only to a trusted network.
apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: public
spec:
  brokers: 1
  listeners:
    - {name: internal, port: 9092, type: Internal}
    - name: external
      port: 9094
      type: LoadBalancer
      advertisedHost: broker-{id}.kafka.example.com

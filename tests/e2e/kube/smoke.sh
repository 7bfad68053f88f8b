#!/usr/bin/env bash
# Checks Pods with volumes, DNS and its cache, Services, probes, restarts and CRD validation in a running lab.
# Start it with `lab smoke`. It takes about a minute.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=component.sh
STATE='' RUN=/nonexistent . "$here/component.sh"
all_alive() { true; } # The components cannot be checked here, because their pids belong to another namespace.
trap 'echo "smoke failed at line $LINENO: $BASH_COMMAND" >&2' ERR

kubectl apply -f "$here/smoke" >/dev/null
for set in web brk; do kubectl rollout status "sts/$set" --timeout=90s; done

names=$(for i in 0 1 2; do kubectl exec brk-0 -c brk -- nc "brk-$i.brk-headless" 9092; done | tr '\n' ' ')
[[ $names == "brk-0 brk-1 brk-2 " ]]
say "a headless service names its pods"
kubectl exec brk-0 -c brk -- wget -qO- http://web/ | grep -q web-
say "a cluster address reaches a pod"
[[ $(kubectl logs brk-0 -c init) == *uid=10001* ]]
say "a container has a log"

resolves() { kubectl exec brk-0 -c brk -- nslookup -type=a "$1.default.svc.cluster.local" >/dev/null 2>&1; }
is_unknown() { ! resolves "$1"; }
asked=$SECONDS
resolves web
is_unknown late
kubectl delete service web >/dev/null
kubectl create service clusterip late --tcp=80 >/dev/null
has_changed() { is_unknown web || resolves late; }
wait_for 60 "DNS shows a change" has_changed
((SECONDS - asked >= 20))
wait_for 10 "DNS has cached the address of a deleted Service" is_unknown web
wait_for 10 "DNS has cached that a new Service did not exist" resolves late
kubectl delete service late >/dev/null

kubectl exec web-1 -- rm /tmp/ready
restarted() {
  [[ $(kubectl get pod web-1 -o jsonpath='{.status.containerStatuses[0].restartCount}/{.status.containerStatuses[0].ready}') == 1/true ]]
}
wait_for 30 "a failed liveness probe restarts" restarted
kubectl exec web-2 -- rm /tmp/w/healthz
kubectl wait --for=condition=Ready=false pod/web-2 --timeout=20s
say "a failed readiness probe shows"

refusal=$(printf 'apiVersion: lab.example.com/v1\nkind: Broker\nmetadata: {name: b}\nspec: {replicas: 4}\n' |
  kubectl apply -f - 2>&1 || true)
grep -q 'replicas must be odd' <<<"$refusal"
say "a CRD refuses"

kubectl delete -f "$here/smoke" --ignore-not-found --wait >/dev/null
kubectl wait --for=delete pod -l 'app in (web,brk)' --timeout=30s
kubectl get nodes
say "smoke ok"

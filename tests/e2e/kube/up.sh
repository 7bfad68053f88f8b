#!/usr/bin/env bash
# Starts a small Kubernetes cluster. etcd, kube-apiserver, kube-controller-manager, kube-scheduler,
# kube-proxy, CoreDNS, the volume provisioner, and a containerd and a kubelet for each node run as processes.
#
#   up.sh all      Starts everything.
#   up.sh control  Starts only etcd, the API server and the controllers.
#
# The script runs inside the network, mount and PID namespaces that lab.py has created, so its ports,
# addresses, packet filters and mounts disappear with the lab. It reads these environment variables:
#
#   BIN     The directory of the programs and the base images.
#   STATE   The lab's state directory.
#   RUN     The directory for pid files and sockets.
#   NODES   The number of nodes, from 1 to 9. Each has its own Pod network, bridge and control group.
#   CGROUP  The lab's control group.
#   PYTHON  The interpreter for the volume provisioner.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=component.sh
. "$here/component.sh"
mode=$1
data=$STATE/data logs=$STATE/logs pki=$STATE/pki conf=$STATE/conf
host_bridge=kubelab-n api_ip=10.245.0.254 # This bridge carries the node addresses, which start at 10.245.0.1.
pods=10.244 services=10.96.0.0/16 balancers=10.97.0.0/24 service_api=10.96.0.1
api=https://127.0.0.1:6443
mkdir -p "$data/volumes" "$RUN" "$logs" "$pki" "$conf"
# The components are written in Go. Fewer garbage collections leave more processor time for the tests.
export GOGC=300

kubectl() { "$BIN/kubectl" --kubeconfig="$conf/admin.kubeconfig" "$@"; }

# --- Certificates and kubeconfigs

certificate() { # The arguments are NAME SUBJECT ALTERNATIVE-NAMES USAGE.
  local path=$pki/$1
  [[ ! -f $path.crt ]] || return 0
  openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout "$path.key" -subj "$2" -out "$path.csr"
  { echo "extendedKeyUsage=$4"; [[ -z $3 ]] || echo "subjectAltName=$3"; } >"$path.ext"
  openssl x509 -req -in "$path.csr" -CA "$pki/ca.crt" -CAkey "$pki/ca.key" -CAcreateserial -days 30 \
    -extfile "$path.ext" -out "$path.crt"
} 2>>"$logs/openssl.log"

kubeconfig() { # The argument is the name of the client certificate.
  cat >"$conf/$1.kubeconfig" <<YAML
apiVersion: v1
kind: Config
clusters: [{name: kubelab, cluster: {server: "$api", certificate-authority: $pki/ca.crt}}]
users: [{name: $1, user: {client-certificate: $pki/$1.crt, client-key: $pki/$1.key}}]
contexts: [{name: kubelab, context: {cluster: kubelab, user: $1}}]
current-context: kubelab
YAML
}

make_certificates() {
  local names=DNS:localhost,DNS:kubernetes component
  names+=,DNS:kubernetes.default,DNS:kubernetes.default.svc,DNS:kubernetes.default.svc.cluster.local
  if [[ ! -f $pki/ca.crt ]]; then
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout "$pki/ca.key" -days 30 \
      -subj /CN=kubelab-ca -out "$pki/ca.crt"
    openssl genrsa -out "$pki/sa.key" 2048
    openssl rsa -in "$pki/sa.key" -pubout -out "$pki/sa.pub"
  fi 2>>"$logs/openssl.log"
  certificate apiserver /CN=kube-apiserver "$names,IP:127.0.0.1,IP:$api_ip,IP:$service_api" serverAuth
  certificate apiserver-kubelet-client /CN=kube-apiserver-kubelet-client/O=system:masters "" clientAuth
  certificate front-proxy-client /CN=front-proxy-client "" clientAuth
  certificate admin /CN=admin/O=system:masters "" clientAuth
  kubeconfig admin
  for component in kube-controller-manager kube-scheduler kube-proxy; do
    certificate $component /CN=system:$component "" clientAuth
    kubeconfig $component
  done
}

# --- Nodes

make_control_group() { # The argument is CGROUP/NODE.
  local root
  # cgroup v2 has one tree, in which each parent must enable the controllers for its children.
  if [[ -f /sys/fs/cgroup/cgroup.controllers ]]; then
    mkdir -p "/sys/fs/cgroup/$1"
    for root in /sys/fs/cgroup "/sys/fs/cgroup/$CGROUP"; do
      sed 's/\(^\| \)/\1+/g' "$root/cgroup.controllers" >"$root/cgroup.subtree_control"
    done
    return
  fi
  local group
  for root in /sys/fs/cgroup/*/; do # cgroup v1 has one tree for each controller.
    for group in "$root/$CGROUP" "$root/$1"; do
      [[ -d $group ]] && continue
      mkdir "$group"
      [[ -f $group/cpuset.cpus ]] || continue
      cat "$group/../cpuset.mems" >"$group/cpuset.mems"
      cat "$group/../cpuset.cpus" >"$group/cpuset.cpus"
    done
  done
}

# The programs of a node use two fixed paths, so each node gets its own directories there. A kubelet binds
# /var/lib/kubelet/device-plugins/kubelet.sock whatever its --root-dir is, and exits if another kubelet binds it at
# the same moment. It also deletes the logs of unknown Pods from /var/log/pods, which Kubernetes 1.29 cannot move.
# All other mounts still propagate between the kubelet and containerd.
start_on_node() { # The arguments are NODE NAME COMMAND...
  local node_logs=$data/$1/log name=$2
  shift 2
  mkdir -p "$node_logs"
  start "$name" unshare --mount --propagation unchanged \
    sh -c 'mount -t tmpfs tmpfs /var/lib/kubelet && mount --bind "$0" /var/log && exec "$@"' "$node_logs" "$@"
}

start_containerd() { # The argument is the number of the node.
  local i=$1 n=n$1
  mkdir -p "$conf/$n/cni" "$RUN/$n"
  ip addr replace "10.245.0.$i/32" dev $host_bridge
  cat >"$conf/$n/cni/10-kubelab.conflist" <<JSON
{"cniVersion": "0.4.0", "name": "kubelab$i", "plugins": [
 {"type": "bridge", "bridge": "kubelab$i", "isGateway": true, "ipMasq": false, "hairpinMode": true,
  "ipam": {"type": "host-local", "dataDir": "$data/$n/cni", "ranges": [[{"subnet": "$pods.$i.0/24"}]],
           "routes": [{"dst": "0.0.0.0/0"}]}},
 {"type": "portmap", "capabilities": {"portMappings": true}}]}
JSON
  # restrict_oom_score_adj is needed because lowering the OOM score requires CAP_SYS_RESOURCE.
  cat >"$conf/$n/containerd.toml" <<TOML
version = 2
root = "$data/$n/containerd"
state = "$RUN/$n/containerd"
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.devmapper"]
[grpc]
  address = "$RUN/$n/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/kubelab/pause:1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "overlayfs"
    default_runtime_name = "runc"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
      runtime_type = "io.containerd.runc.v2"
      [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
        SystemdCgroup = false
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "$conf/$n/cni"
[plugins."io.containerd.internal.v1.opt"]
  path = "$data/$n/containerd-opt"
TOML
  start_on_node "$n" "containerd-$n" containerd --config "$conf/$n/containerd.toml"
}

import_images() { # The argument is the number of the node.
  local tar
  wait_for 300 "containerd of n$1 serves" ctr --address "$RUN/n$1/containerd.sock" version
  for tar in "$BIN"/*.tar "$STATE"/images/*.tar; do
    [[ ! -f $tar ]] || ctr --address "$RUN/n$1/containerd.sock" -n k8s.io images import "$tar" >>"$logs/images.log" 2>&1
  done
}

start_kubelet() { # The argument is the number of the node.
  local i=$1 n=n$1
  mkdir -p "$data/$n/kubelet" "$data/$n/manifests"
  certificate "kubelet-$n" "/O=system:nodes/CN=system:node:$n" "" clientAuth
  certificate "kubelet-$n-server" "/O=system:nodes/CN=system:node:$n" "DNS:$n,IP:10.245.0.$i,IP:127.0.0.1" serverAuth
  kubeconfig "kubelet-$n"
  : >"$conf/resolv.conf"
  make_control_group "$CGROUP/$n"
  cat >"$conf/$n/kubelet.yaml" <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: 10.245.0.$i
port: 10250
healthzPort: $((10348 + i * 100))
authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: $pki/ca.crt}}
authorization: {mode: Webhook}
tlsCertFile: $pki/kubelet-$n-server.crt
tlsPrivateKeyFile: $pki/kubelet-$n-server.key
containerRuntimeEndpoint: unix://$RUN/$n/containerd.sock
cgroupDriver: cgroupfs
cgroupRoot: /$CGROUP/$n
failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
maxOpenFiles: 20000
clusterDNS: [$api_ip]
clusterDomain: cluster.local
resolvConf: $conf/resolv.conf
staticPodPath: $data/$n/manifests
volumePluginDir: $data/$n/volume-plugins
serializeImagePulls: false
nodeStatusUpdateFrequency: 4s
evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%}
imageGCHighThresholdPercent: 100
imageGCLowThresholdPercent: 99
YAML
  start_on_node "$n" "kubelet-$n" \
    "$BIN/kubelet" --config="$conf/$n/kubelet.yaml" --kubeconfig="$conf/kubelet-$n.kubeconfig" \
    --hostname-override="$n" --node-ip="10.245.0.$i" --node-labels="topology.kubernetes.io/zone=zone-$n" --root-dir="$data/$n/kubelet" --cert-dir="$data/$n/kubelet-pki" --v=2
}

start_kube_proxy() { # One kube-proxy serves all nodes, because they share a network namespace.
  cat >"$conf/kube-proxy.yaml" <<YAML
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: iptables
bindAddress: 0.0.0.0
clusterCIDR: $pods.0.0/16
hostnameOverride: n1
clientConnection: {kubeconfig: $conf/kube-proxy.kubeconfig}
oomScoreAdj: 0
conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
iptables: {minSyncPeriod: 100ms, syncPeriod: 30s}
YAML
  start kube-proxy "$BIN/kube-proxy" --config="$conf/kube-proxy.yaml" --v=1
}

# CoreDNS belongs to no node, so that it survives the drain and the loss of each. The times are those of the
# Corefile in the Kubernetes documentation. The cache also holds the answer that a name does not exist.
start_dns() {
  cat >"$conf/Corefile" <<COREFILE
.:53 {
    bind $api_ip
    errors
    ready 127.0.0.1:8181
    kubernetes cluster.local in-addr.arpa ip6.arpa {
        kubeconfig $conf/admin.kubeconfig kubelab
        pods insecure
        ttl 30
    }
    cache 30
}
COREFILE
  start coredns "$BIN/coredns" -conf "$conf/Corefile"
}

# --- Control plane

start_api_server() {
  start etcd "$BIN/etcd" --unsafe-no-fsync --name n --data-dir "$data/etcd" \
    --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \
    --listen-peer-urls http://127.0.0.1:2380 --initial-advertise-peer-urls http://127.0.0.1:2380 \
    --initial-cluster n=http://127.0.0.1:2380
  # The API server retries until etcd responds, so both can start at the same time.
  start kube-apiserver "$BIN/kube-apiserver" \
    --etcd-servers=http://127.0.0.1:2379 \
    --bind-address=0.0.0.0 --secure-port=6443 --advertise-address="$api_ip" \
    --tls-cert-file="$pki/apiserver.crt" --tls-private-key-file="$pki/apiserver.key" --client-ca-file="$pki/ca.crt" \
    --kubelet-client-certificate="$pki/apiserver-kubelet-client.crt" \
    --kubelet-client-key="$pki/apiserver-kubelet-client.key" \
    --kubelet-certificate-authority="$pki/ca.crt" --kubelet-preferred-address-types=InternalIP \
    --proxy-client-cert-file="$pki/front-proxy-client.crt" --proxy-client-key-file="$pki/front-proxy-client.key" \
    --requestheader-client-ca-file="$pki/ca.crt" --requestheader-allowed-names=front-proxy-client \
    --requestheader-extra-headers-prefix=X-Remote-Extra- --requestheader-group-headers=X-Remote-Group \
    --requestheader-username-headers=X-Remote-User \
    --service-account-key-file="$pki/sa.pub" --service-account-signing-key-file="$pki/sa.key" \
    --service-account-issuer=https://kubernetes.default.svc.cluster.local \
    --service-cluster-ip-range="$services" --authorization-mode=Node,RBAC --enable-admission-plugins=NodeRestriction \
    --allow-privileged=true --profiling=false --shutdown-delay-duration=0s --v=1
}

start_controllers() {
  local manager=$conf/kube-controller-manager.kubeconfig scheduler=$conf/kube-scheduler.kubeconfig
  start kube-controller-manager "$BIN/kube-controller-manager" \
    --kubeconfig="$manager" --leader-elect=false --bind-address=127.0.0.1 \
    --authentication-kubeconfig="$manager" --authorization-kubeconfig="$manager" \
    --service-account-private-key-file="$pki/sa.key" --root-ca-file="$pki/ca.crt" --use-service-account-credentials=true \
    --cluster-signing-cert-file="$pki/ca.crt" --cluster-signing-key-file="$pki/ca.key" \
    --allocate-node-cidrs=false --service-cluster-ip-range="$services" --pvclaimbinder-sync-period=2s \
    --node-monitor-period=2s --node-monitor-grace-period=16s --horizontal-pod-autoscaler-sync-period=2s --v=1
  start kube-scheduler "$BIN/kube-scheduler" \
    --kubeconfig="$scheduler" --leader-elect=false --bind-address=127.0.0.1 \
    --authentication-kubeconfig="$scheduler" --authorization-kubeconfig="$scheduler" --v=1
}

nodes_ready() {
  local path='{range .items[*]}{.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}'
  [[ $(kubectl get nodes -o jsonpath="$path" | grep -c True) -eq $NODES ]]
}

api_ready() {
  curl -fsS --cacert "$pki/ca.crt" --cert "$pki/admin.crt" --key "$pki/admin.key" "$api/readyz"
}

main() {
  make_certificates
  say "certificates made"
  ip link set lo up
  ip link add $host_bridge type bridge
  ip link set $host_bridge up
  ip addr add $api_ip/32 dev $host_bridge
  # The API server needs a route to Services for aggregated APIs. kube-proxy's rules forward the packets.
  ip route add $services dev $host_bridge src $api_ip
  # Clients need a route to the load balancer addresses that a test assigns.
  ip route add $balancers dev $host_bridge src $api_ip
  if [[ $mode == all ]]; then
    sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
    for i in $(seq "$NODES"); do start_containerd "$i"; done
  fi
  start_api_server
  local imports=() # The nodes import their images while the API server starts.
  for i in $(seq "$NODES"); do
    import_images "$i" &
    imports[i]=$!
  done
  wait_for 300 "kube-apiserver is ready" api_ready
  start_controllers
  if [[ $mode == all ]]; then
    for i in $(seq "$NODES"); do
      wait "${imports[i]}"
      start_kubelet "$i"
    done
    start_kube_proxy
    start_dns
  fi
  wait_for 300 "kube-controller-manager is healthy" curl -fsSk https://127.0.0.1:10257/healthz
  wait_for 300 "kube-scheduler is healthy" curl -fsSk https://127.0.0.1:10259/healthz
  wait_for 300 "there is a default service account" kubectl -n default get serviceaccount default
  if [[ $mode == all ]]; then
    wait_for 300 "$NODES node(s) ready" nodes_ready
    kubectl apply -f "$here/manifests/storage.yaml" >"$logs/apply.log"
    start local-provisioner "$PYTHON" "$here/provisioner.py" "$api" "$pki" "$data/volumes"
    wait_for 300 "DNS is ready" curl -fsS http://127.0.0.1:8181/ready
  fi
  all_alive
  say "up"
}

main

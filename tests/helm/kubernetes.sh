# A Kubernetes of this machine alone, for a test; sourced, in namespaces of its own for network, mounts and processes,
# which end with it. Its programs are in PATH.
# shellcheck shell=bash

say() { printf '%s\n' "$*"; }
die() {
  kubectl get pods,events --all-namespaces >&2 || true
  kubectl logs --prefix --tail=20 --selector app.kubernetes.io/instance=cairn >&2 || true
  kubectl logs --prefix --tail=5 --previous --ignore-errors --selector app.kubernetes.io/instance=cairn >&2 || true
  tail -n 5 "$test_folder"/*.log >&2
  say "$0: $*" >&2
  exit 1
}

# start_test FOLDER — starts Kubernetes, and resolves the names of services as a pod does.
start_test() {
  test_folder=$1
  start_kubernetes "$1"
  say "== a Kubernetes $(kubectl version --output json | jq -r .serverVersion.gitVersion)"
  printf 'search cluster.local\noptions ndots:5\n' >>"$1/resolv.conf"
  mount --bind "$1/resolv.conf" /etc/resolv.conf
}

# add_volumes COUNT — of the default storage class, as an administrator makes them where nothing else does.
add_volumes() {
  kubectl apply --filename - >/dev/null <<END
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner,
 allowVolumeExpansion: true,
 metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
END
  local number
  for number in $(seq "$1"); do
    install --directory --owner 8400 --group 8400 "$test_folder/volumes/$number"
    kubectl apply --filename - >/dev/null <<END
{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk-$number},
 spec: {storageClassName: local, capacity: {storage: 20Gi}, accessModes: [ReadWriteOnce],
   hostPath: {path: $test_folder/volumes/$number}}}
END
  done
}

rolled_out() { kubectl rollout status statefulset/cairn --timeout="$1" >/dev/null; }

# start_kubernetes FOLDER — logs and state go to FOLDER. Sets KUBECONFIG. What is in the images
# of FOLDER/images/*.tar can be run.
start_kubernetes() {
  local folder=$1 address=10.91.0.1
  mkdir -p "$folder"/{containerd,cni,kubelet,manifests}
  ip link set lo up
  ip link add node0 type veth peer name node1
  ip address add $address/24 dev node0
  ip link set node0 up
  ip link set node1 up
  ip route add default dev node0 # the kubelet looks for one
  # Containers have resolvers and limits from here, not from the machine.
  echo "nameserver $address" >"$folder/resolv.conf"
  export KUBECONFIG=$folder/kubeconfig
  write_settings "$folder" "$address"

  run "$folder" etcd --data-dir "$folder/etcd" --unsafe-no-fsync
  run "$folder" kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir="$folder/api" \
    --advertise-address=$address \
    --service-cluster-ip-range=10.92.0.0/16 --token-auth-file="$folder/tokens" --authorization-mode=AlwaysAllow \
    --service-account-issuer=https://kubernetes.default.svc --service-account-key-file="$folder/accounts.pub" \
    --service-account-signing-key-file="$folder/accounts.key" --kubelet-preferred-address-types=InternalIP
  await "the API server" kubectl get --raw /readyz
  run "$folder" kube-controller-manager --kubeconfig="$KUBECONFIG" \
    --service-account-private-key-file="$folder/accounts.key" \
    --use-service-account-credentials=false --leader-elect=false
  run "$folder" kube-scheduler --kubeconfig="$KUBECONFIG" --leader-elect=false
  run "$folder" coredns -conf "$folder/Corefile"
  run "$folder" containerd --config "$folder/containerd.toml"
  await containerd ctr --address "$folder/containerd.sock" version
  local image
  for image in "$folder"/images/*.tar; do
    ctr --address "$folder/containerd.sock" --namespace k8s.io images import --snapshotter native "$image" \
      >>"$folder/log" 2>&1
  done
  run "$folder" kubelet --config="$folder/kubelet.yaml" --kubeconfig="$KUBECONFIG" --node-ip=$address \
    --hostname-override=machine --root-dir="$folder/kubelet"
  # Replies go back through here, also those of pods to each other by a service.
  run "$folder" kube-proxy --kubeconfig="$KUBECONFIG" --hostname-override=machine --proxy-mode=iptables \
    --masquerade-all \
    --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0
  await "the machine" kubectl wait --for=condition=Ready node/machine --timeout=1s
}

# run FOLDER PROGRAM [ARGUMENT...] — in the background.
run() {
  local folder=$1 name=$2
  "${@:2}" >"$folder/$name.log" 2>&1 &
}

# await WHAT COMMAND... — until the command succeeds.
await() {
  local deadline=$((SECONDS + 120))
  while ((SECONDS < deadline)); do
    "${@:2}" >/dev/null 2>&1 && return
    sleep 0.2
  done
  "${@:2}" || die "$1: nothing came of it in two minutes"
}

write_settings() {
  local folder=$1 address=$2
  openssl genrsa -out "$folder/accounts.key" 2048 2>/dev/null
  openssl rsa -in "$folder/accounts.key" -pubout -out "$folder/accounts.pub" 2>/dev/null
  echo 'test-token,admin,1,system:masters' >"$folder/tokens"
  cat >"$folder/kubeconfig" <<END
{apiVersion: v1, kind: Config, current-context: test,
 clusters: [{name: test, cluster: {server: "https://$address:6443", insecure-skip-tls-verify: true}}],
 users: [{name: test, user: {token: test-token}}], contexts: [{name: test, context: {cluster: test, user: test}}]}
END
  cat >"$folder/Corefile" <<END
.:53 {
  bind $address
  kubernetes cluster.local {
    kubeconfig $folder/kubeconfig test
  }
}
END
  cat >"$folder/containerd.toml" <<END
version = 2
root = "$folder/containerd/root"
state = "$folder/containerd/state"
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.zfs"]
[grpc]
  address = "$folder/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "docker.io/library/pause:test"
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "native"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "$folder/cni"
END
  cat >"$folder/cni/test.conflist" <<END
{"cniVersion": "0.4.0", "name": "test",
 "plugins": [{"type": "bridge", "bridge": "pods0", "isGateway": true, "ipMasq": false,
 "ipam": {"type": "host-local", "dataDir": "$folder/cni/addresses",
   "ranges": [[{"subnet": "10.93.0.0/16"}]], "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
  cat >"$folder/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
clusterDNS: [$address]
clusterDomain: cluster.local
containerRuntimeEndpoint: unix://$folder/containerd.sock
enforceNodeAllocatable: []
evictionHard: {memory.available: 1Mi, nodefs.available: 1%, imagefs.available: 1%}
failCgroupV1: false
failSwapOn: false
makeIPTablesUtilChains: false
resolvConf: $folder/resolv.conf
END
}

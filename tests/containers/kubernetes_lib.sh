# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Starts a Kubernetes with one node in the fence, and points kubectl and helm at it. The fence ends it. Logs are in /var/log.
#
#	+-- fence ------------------------------------------------------------------------+
#	|  etcd, API server, controllers, scheduler, kubelet, containerd, kube-proxy      |
#	|  CoreDNS, the verifying client                                                  |
#	|  bridge cni0 10.200.0.1 ---- pods 10.200.0.0/24      Services 10.201.0.0/24     |
#	+---------------------------------------------------------------------------------+
#
# The bridge plugin enforces no NetworkPolicy.
KUBERNETES_ADDRESS=10.200.0.1
PODS=10.200.0.0/24
SERVICES=10.201.0.0/24

# daemon NAME COMMAND...
daemon() {
	"${@:2}" >"/var/log/$1.log" 2>&1 &
}

start_network() {
	ip link add cni0 address 02:00:00:00:00:01 type bridge
	ip address add $KUBERNETES_ADDRESS/24 dev cni0
	ip link set cni0 up
	ip route add $SERVICES dev cni0
	mkdir networks.d
	cat >networks.d/pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true, "mtu": 1450,
  "ipam": {"type": "host-local", "subnet": "$PODS"}}]}
END
}

start_containerd() {
	cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:latest"
  restrict_oom_score_adj = true # no pod is favoured over the machine's other processes
  disable_apparmor = true
  cni = { bin_dir = "/usr/lib/cni", conf_dir = "$PWD/networks.d" }
END
	daemon containerd containerd --config containerd.toml
	wait_until 30 slowly ctr version
}

# Each pod needs a process that holds its namespaces.
import_images() {
	local name
	tar -c -C /usr/bin catatonit | podman import --quiet --change 'ENTRYPOINT ["/catatonit", "-P"]' - localhost/pause:latest >/dev/null
	podman save --quiet --output pause.tar localhost/pause:latest
	ctr --namespace k8s.io images import "$IMAGE_FILE" >/dev/null
	name=$(ctr --namespace k8s.io images list --quiet | awk '!/^sha256:/ && !found++')
	[ "$name" = "localhost/godwit:$VERSION" ] || ctr --namespace k8s.io images tag --force "$name" "localhost/godwit:$VERSION" >/dev/null
	ctr --namespace k8s.io images import pause.tar >/dev/null
}

start_api_server() {
	local token
	token=$(openssl rand -hex 16)
	echo "$token,admin,1,system:masters" >tokens
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=node \
		-addext subjectAltName=IP:$KUBERNETES_ADDRESS -keyout api.key -out api.crt 2>/dev/null
	install -m 600 /dev/stdin "$KUBECONFIG" <<END
{"apiVersion": "v1", "kind": "Config", "current-context": "test", "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
 "clusters": [{"name": "test", "cluster": {"server": "https://$KUBERNETES_ADDRESS:6443", "certificate-authority": "$PWD/api.crt"}}],
 "users": [{"name": "admin", "user": {"token": "$token"}}]}
END
	daemon etcd etcd --data-dir etcd --unsafe-no-fsync
	daemon apiserver kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $KUBERNETES_ADDRESS \
		--service-cluster-ip-range $SERVICES --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens \
		--authorization-mode RBAC --service-account-key-file api.crt --service-account-signing-key-file api.key \
		--service-account-issuer local --kubelet-preferred-address-types InternalIP
}

start_kubelet() {
	local setting
	# kubelet insists on these settings of the whole machine. It is shown plain files with its values, so it changes nothing.
	for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 \
		kernel/keys/root_maxbytes=25000000; do
		echo "${setting#*=}" >"shown-${setting//\//-}"
		mount --bind "shown-${setting//\//-}" "/proc/sys/${setting%=*}"
	done
	cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
protectKernelDefaults: true
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
evictionHard: {memory.available: "0%", nodefs.available: "0%", nodefs.inodesFree: "0%", imagefs.available: "0%"}
imageGCHighThresholdPercent: 100
makeIPTablesUtilChains: false
volumePluginDir: $PWD/plugins
resolvConf: ""
clusterDNS: [$KUBERNETES_ADDRESS]
clusterDomain: cluster.local
syncFrequency: 10s # a changed Secret reaches its pods within this time
END
	daemon kubelet kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip $KUBERNETES_ADDRESS
	daemon proxy kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode iptables --cluster-cidr $PODS --conntrack-max-per-core 0 --oom-score-adj 0
}

# Answers are kept for 30 s, also that a name does not exist. Without that cache, a node that trusts an old answer would rarely fail.
start_dns() {
	cat >Corefile <<END
. {
	bind $KUBERNETES_ADDRESS 127.0.0.1
	kubernetes cluster.local {
		kubeconfig $KUBECONFIG
		ttl 30
	}
	cache 30
}
END
	daemon dns coredns -conf Corefile
	echo "search cluster.local" >>/etc/resolv.conf
}

# Kubernetes accepts larger claims of this class. Nothing enlarges a volume, because folders have no size.
create_storage_class() {
	kubectl create --filename - >/dev/null <<END
{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner", "allowVolumeExpansion": true,
 "metadata": {"name": "folders", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}}
END
}

kubernetes_start() {
	export KUBECONFIG=$SITE/kubernetes/kubeconfig
	mkdir "$SITE/kubernetes"
	(
		set -e -o pipefail
		cd "$SITE/kubernetes"
		# shellcheck disable=SC2034 # wait_until and slowly use it
		WORK=$PWD
		start_network
		start_api_server
		start_containerd
		import_images
		wait_until 60 slowly kubectl get --raw /readyz
		daemon controllers kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --root-ca-file api.crt \
			--service-account-private-key-file api.key --flex-volume-plugin-dir "$PWD/plugins"
		daemon scheduler kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
		start_kubelet
		start_dns
		wait_until 60 slowly kubectl wait --for condition=Ready node/node
		wait_until 60 slowly kubectl get serviceaccount default
		create_storage_class
	)
	# shellcheck disable=SC2181 # a test of the subshell itself would switch its `set -e` off
	[ $? = 0 ] || { tail -n 20 /var/log/*.log; fail "Kubernetes did not start"; }
}

# volumes_create NAME COUNT: empty folders that claims can take. They belong to root, as a new disk does.
volumes_create() {
	local i
	for ((i = 0; i < $2; i++)); do
		mkdir -p "$SITE/volumes/$1-$i"
		cat <<END
{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "$1-$i"}, "spec": {"capacity": {"storage": "10Gi"}, "storageClassName": "folders",
 "accessModes": ["ReadWriteOnce"], "local": {"path": "$SITE/volumes/$1-$i"}, "nodeAffinity": {"required": {"nodeSelectorTerms":
 [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}}}
END
	done | kubectl create --filename - >/dev/null
}

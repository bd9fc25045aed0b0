#!/bin/sh
# Installs a release on kind as a user does, in a folder that has only its files: first with the chart, then with the plain manifest.
# A pending pod has to get a simulated node from the chart. The plain manifest has no provider, so there the pod gets only a request.
# The checkout provides only the cluster, kubectl, Helm, kwok and the simulator's input.
# usage: release.sh VERSION     after `make release` without PUSH
set -eu
cd "$(dirname "$0")/../.."
version=${1-} root=$PWD arch=$(go env GOARCH)
cluster=$root/hack/kind/cluster.sh release=$root/out/release/$version
[ -f "$release/checksums.txt" ] || { echo "VERSION \"$version\": is not in out/release: run make release first" >&2; exit 2; }

work=$(mktemp -d) kwok=
export PATH="$work/bin:$root/bin/tools:$root/bin/control-plane:$PATH" KUBECONFIG="$root/bin/kind/kubeconfig"

cleanup() {
	status=$?
	if [ -n "$kwok" ]; then
		[ $status = 0 ] || kubectl get nodes,pods,events -A --request-timeout 20s || true
		kill "$kwok" || true
	fi
	"$cluster" down
	rm -rf "$work"
}
trap cleanup EXIT
trap 'exit 130' INT TERM HUP

unpack() {
	mkdir "$work/bin"
	sha256sum --check checksums.txt
	grep -F "sha256: $(sha256sum "kubectl-drover_linux_$arch.tar.gz" | cut -d' ' -f1)" drover.yaml
	for program in kubectl-drover drover-autoscaler drover-provider-command; do
		tar -xzf "${program}_linux_$arch.tar.gz" -C "$work/bin" $program
		$program --version | grep -F "version $version,"
	done
}

# simulate runs the first example of docs/estimate.md.
simulate() {
	drover-autoscaler simulate -f "$root/playground/stories/packing.yaml" > "$work/simulation.txt"
	grep -F 'No pod is pending.' "$work/simulation.txt"
}

# go_install installs the plugin from a temporary repository, in which HEAD has the version as its tag. It has its own module cache, because
# the go command would keep this tag for ever. The usual cache serves the other modules.
go_install() {
	module=github.com/drover-sh/drover
	git init --quiet --bare "$work/drover.git"
	git -C "$work/drover.git" fetch --quiet --no-tags "$root" "HEAD:refs/tags/$version"
	proxy=file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)
	GIT_ALLOW_PROTOCOL=file GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$work/drover.git.insteadOf" GIT_CONFIG_VALUE_0=https://$module \
		GOPRIVATE=${module%/*} GOPROXY=$proxy GOMODCACHE=$work/modules GOBIN=$work/gobin go install -modcacherw "$module/cmd/kubectl-drover@$version"
	"$work/gobin/kubectl-drover" --version | grep -F "version $version,"
}

start_cluster() {
	"$cluster" up
	"$cluster" load "$PWD/drover-$arch.tar"
	"$root/hack/kwok.sh" > "$work/kwok.log" 2>&1 &
	kwok=$!
}

# The pod needs GPUs, which the nodes of kind do not have.
pod_gets_node() {
	kubectl apply -f pod.yaml
	kubectl wait --for condition=Ready --timeout 5m -f pod.yaml
	node=$(kubectl get -f pod.yaml -o 'jsonpath={.spec.nodeName}')
	kubectl get nodes -l fleet.lucy.sh/provisioned -o name | grep -xF "node/$node"
}

pod_gets_request() {
	kubectl apply -f pod.yaml
	timeout 5m sh -c 'until kubectl get capacityrequests | grep "^cr-trainer-.* Acknowledged"; do sleep 2; done'
}

cp -R "$release" "$work/files"
cd "$work/files"
echo "=== the programs"
unpack
simulate
go_install
start_cluster

echo "=== the chart, and the plugin from the archive"
helm install drover "drover-${version#v}.tgz" --wait --set kwok.enabled=true
pod_gets_node
kubectl drover status
kubectl delete -f pod.yaml
helm uninstall drover --wait
kubectl delete nodes -l fleet.lucy.sh/provisioned

echo "=== the plain manifest, and the plugin from go install"
kubectl apply --server-side -f install.yaml > /dev/null
pod_gets_request
PATH=$work/gobin:$PATH kubectl drover status
echo "=== $version has passed"

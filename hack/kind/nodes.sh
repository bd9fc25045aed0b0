#!/bin/sh
# Creates a kind cluster without workers, runs the tests of test/nodes there, and deletes the cluster unless KEEP is set.
# usage: nodes.sh [PATTERN]     selects tests, as for -run
set -eu
cd "$(dirname "$0")/../.."
cluster=hack/kind/cluster.sh dir=$PWD/bin/kind/nodes pattern=${1:-.}
export WORKERS=none IMAGES="$dir/images" KIND_CLUSTER_NAME=drover KUBECONFIG="$PWD/bin/kind/kubeconfig"

rm -rf "$dir"
mkdir -p "$IMAGES"
go test -c -vet=off -o "$dir/test" ./test/nodes
[ -n "$("$dir/test" -test.list "$pattern")" ] || exit 0
echo "building the images"
drover=$(hack/kind/images.sh current)
go build -ldflags='-s -w' -o "$dir/conformance" ./autoscaler/provider/conformance
go build -ldflags='-s -w' -o "$dir/files/workload" ./test/nodes/workload
hack/kind/archive.sh localhost/workload:test "$dir/files" '{"Entrypoint": ["/workload"]}' > "$IMAGES/workload.tar"

[ -n "${KEEP-}" ] || trap '$cluster down' EXIT
trap 'exit 130' INT TERM HUP
$cluster up
$cluster load "$drover" "$IMAGES/workload.tar"
$cluster image kueue /manager
# IMAGES hides the archives in the image of node-image.sh, of which a worker needs two.
if $cluster exec drover-control-plane test -f /kind/images/pause.tar; then
	$cluster exec drover-control-plane tar -c -C /kind/images pause.tar kube-proxy.tar | tar -x -C "$IMAGES"
fi
gateway=$($cluster exec drover-control-plane ip -4 route show default | cut -d' ' -f3)
$cluster env -C test/nodes "$dir/test" -test.v -test.failfast -test.timeout 30m -test.run "$pattern" -gateway "$gateway"

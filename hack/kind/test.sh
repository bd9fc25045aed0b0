#!/bin/sh
# Creates a kind cluster, runs the integration tests there, and deletes the cluster. Only TestRelease needs its kubelets: it installs
# the released commit, upgrades it to the working tree, and tests the installed chart.
# usage: test.sh [FLAGS OF GO TEST]     such as -run '^TestRelease$'
set -eu
cd "$(dirname "$0")/../.."
cluster=hack/kind/cluster.sh results=${TEST_RESULTS:-out/tests}
trap 'wait; $cluster down' EXIT
trap 'exit 130' INT TERM HUP

# The images are built while the cluster starts.
$cluster up &
up=$!
released=$(hack/kind/images.sh released)
current=$(hack/kind/images.sh current)
wait $up
$cluster load "$released/images.tar" "$current"
$cluster image kueue /manager

mkdir -p "$results"
$cluster run gotestsum --format testname --hide-summary skipped --jsonfile "$results/kind.json" -- -vet=off -count=1 -timeout 2h ./test/integration \
	-kubeconfig "$PWD/bin/kind/inside.kubeconfig" -audit-log "$PWD/bin/kind/audit/audit.log" "$@"

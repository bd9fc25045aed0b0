#!/bin/sh
# Installs Drover on a kind cluster, tests there what needs kubelets, runs the integration tests, and deletes the cluster.
# usage: test.sh [FLAGS OF GO TEST]     such as -run TestRelease
set -eu
cd "$(dirname "$0")/../.."
cluster=hack/kind/cluster.sh
trap '$cluster down' EXIT
trap 'exit 130' INT TERM HUP

$cluster up
arch=$(go env GOARCH)
bin/tools/images -arch "$arch"
$cluster load "out/images/drover-$arch.tar"
$cluster image kueue /manager
$cluster run gotestsum --format testname --hide-summary skipped -- -vet=off -timeout 75m ./test/integration \
	-kubeconfig "$PWD/bin/kind/inside.kubeconfig" -audit-log "$PWD/bin/kind/audit/audit.log" "$@"

#!/usr/bin/env bash
# Builds the servers of a newer Kubernetes, and all of Drover's programs with its libraries, into bin/kubernetes-VERSION. Further arguments
# are flags of go build.
#
#   hack/programs.sh 1.37.3 0.25.3
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -ge 2 ] || { sed -n '2,5s/^# \{0,1\}//p' "$0" >&2; exit 2; }
version=$1 dir=bin/kubernetes-$1
build=(hack/kubernetes.sh "$1" "$2" build "${@:3}")

echo "building Kubernetes $version, and Drover for it (the first time, this takes 20 minutes on two cores)"
"${build[@]}" -ldflags="-s -w -X k8s.io/component-base/version.gitVersion=v$version" -o "$dir/" \
	k8s.io/kubernetes/cmd/kube-{apiserver,controller-manager,scheduler}
"${build[@]}" -ldflags="-s -w $(hack/ldflags.sh)" -o "$dir/" ./cmd/... ./examples/parentchild

for program in scheduler manager autoscaler coordinator certificates provider-command; do
	ln -sf "$program" "$dir/drover-$program"
done
# The name that the chart starts.
ln -sf scheduler "$dir/drover-scheduler-$(cut -d . -f 1,2 hack/next)"

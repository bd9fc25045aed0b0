#!/usr/bin/env bash
# Builds the KubeRay operator with the modules of the control plane, so nearly all of its packages are in the build cache.
#
#   hack/kuberay.sh bin/kuberay
set -euo pipefail
[ $# -eq 1 ] || { sed -n '2,4s/^# \{0,1\}//p' "$0" >&2; exit 2; }
module=github.com/ray-project/kuberay/ray-operator
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cp "$(dirname "$0")"/controlplane/programs/go.{mod,sum} "$work"
go -C "$work" mod download "$module"
source=$(go -C "$work" list -m -f '{{.Dir}}' "$module")
# Its webhook is off by default, and does not compile with Kueue's version of controller-runtime.
sed -e '\|/pkg/webhooks/v1"|d' -e 's/webhooks\.Setup[A-Za-z]*(mgr)/nil/' "$source/main.go" > "$work/main.go"
go -C "$work" build -mod=mod -ldflags='-s -w' -o kuberay .
mkdir -p "$(dirname "$1")"
install "$work/kuberay" "$1"

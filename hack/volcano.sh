#!/usr/bin/env bash
# Builds Volcano's scheduler into a directory, and copies its CRDs and its default configuration there.
#
#   hack/volcano.sh bin/volcano
set -euo pipefail
[ $# -eq 1 ] || { sed -n '2,4s/^# \{0,1\}//p' "$0" >&2; exit 2; }
version=v1.14.1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

go -C "$work" mod download "volcano.sh/volcano@$version"
source=$(go env GOMODCACHE)/volcano.sh/volcano@$version
cp -R "$source"/{go.mod,go.sum,cmd,pkg,third_party} "$work"
chmod -R u+w "$work"
# Its go.mod takes the API from a directory that is not part of the module.
go -C "$work" mod edit -replace "volcano.sh/apis=volcano.sh/apis@$version"
# It shares no package with the control plane. Without optimization, it compiles faster.
go -C "$work" build -mod=mod -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' -o scheduler ./cmd/scheduler
mkdir -p "$1/crds"
install -m 644 "$source"/config/crd/volcano/bases/*.yaml "$1/crds"
install -m 644 "$source/installer/helm/chart/volcano/config/volcano-scheduler.conf" "$1/scheduler.conf"
install "$work/scheduler" "$1"

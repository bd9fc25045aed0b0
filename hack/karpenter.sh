#!/usr/bin/env bash
# Builds hack/machines/aws with newer versions of Karpenter and its AWS provider than those in its go.mod, which stays as it is.
# The directory gets the program aws, and the link crds:
#
#   GOTOOLCHAIN=go1.27.3 hack/karpenter.sh v1.15.2 v1.15.3 out/next-karpenter
set -euo pipefail
[ $# = 3 ] || { sed -n '2,5s/^# \{0,1\}//p' "$0" >&2; exit 2; }
mkdir -p "$3"
out=$(cd "$3" && pwd)
provider=github.com/aws/karpenter-provider-aws
cd "$(dirname "$0")/machines"

cp go.mod go.sum "$out"
go get -modfile="$out/go.mod" "sigs.k8s.io/karpenter@$1" "$provider@$2" 2>"$out/log" || { cat "$out/log" >&2; exit 1; }
# This module compiles only with the same minor version of k8s.io/api.
go get -modfile="$out/go.mod" "k8s.io/component-helpers@$(go list -modfile="$out/go.mod" -m -f '{{.Version}}' k8s.io/api)"

# go ignores the tags of files that are named, so version_next.go takes the place of version.go.
files=()
for file in aws/*.go; do
	[ "$file" = aws/version.go ] || files+=("$file")
done
# The program runs in few tests, so it is compiled without optimisation.
go build -modfile="$out/go.mod" -mod=mod -gcflags='all=-dwarf=false -N -l' -gcflags=std=-dwarf=false -ldflags='-s -w' -o "$out/aws" "${files[@]}"
ln -sfn "$(go list -modfile="$out/go.mod" -m -f '{{.Dir}}' "$provider")/pkg/apis/crds" "$out/crds"

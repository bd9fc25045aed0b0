#!/usr/bin/env bash
# Puts kube-apiserver, kube-controller-manager and kube-scheduler of an older version of Kubernetes into a directory. They come from
# conda-forge if micromamba is installed, and are compiled otherwise.
#
#   hack/servers.sh 1.34.3 bin/kubernetes-1.34.3
set -euo pipefail
[ $# -eq 2 ] || { sed -n '2,5s/^# \{0,1\}//p' "$0" >&2; exit 2; }
version=$1 target=$2
programs=(kube-apiserver kube-controller-manager kube-scheduler)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

download() {
	command -v micromamba > /dev/null &&
		micromamba create --quiet --yes --override-channels --channel conda-forge --prefix "$work/env" "kubernetes-server==$version"
}

compile() (
	echo "building Kubernetes $version (once; it takes some minutes)"
	cd "$work"
	go mod init servers
	go_mod=$(go list -m -f '{{.GoMod}}' "k8s.io/kubernetes@v$version")
	# Modules that are released with Kubernetes have its version, with 0 for 1.
	go mod edit -require="k8s.io/kubernetes@v$version" $(sed -n "s|.* => ./staging/src/\(.*\)|-replace=\1=\1@v0.${version#1.}|p" "$go_mod")
	go build -mod=mod -ldflags="-s -w -X k8s.io/component-base/version.gitVersion=v$version" -o env/bin/ "${programs[@]/#/k8s.io/kubernetes/cmd/}"
)

download || compile
mkdir -p "$target"
install "${programs[@]/#/$work/env/bin/}" "$target"

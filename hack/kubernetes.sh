#!/usr/bin/env bash
# Runs a go command with other versions of Kubernetes and controller-runtime than those in go.mod, which stays as it is:
#
#   hack/kubernetes.sh 1.37.3 0.25.3 build -o out/ ./cmd/scheduler
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -ge 4 ] || { sed -n '2,4s/^# \{0,1\}//p' "$0" >&2; exit 2; }
kubernetes=$1 runtime=$2 command=$3
shift 3

minor() { cut -d . -f 2 <<< "$1"; }

# write_module writes go.mod and go.sum into $1. They also cover the servers of Kubernetes, which then share compiled packages with Drover.
write_module() {
	cp go.mod go.sum "$1" || return
	local theirs staging
	theirs=$(go list -modfile="$1/go.mod" -m -f '{{.GoMod}}' "k8s.io/kubernetes@v$kubernetes") || return
	# Modules that are released with Kubernetes have its version, with 0 for 1.
	staging=$(sed -n "/k8s.io\/sample-/d; s|.* => ./staging/src/\(.*\)|-require=\1@v0.${kubernetes#1.} -replace=\1@v0.0.0=\1@v0.${kubernetes#1.}|p" "$theirs")
	go mod edit $staging "$1/go.mod" &&
		go get -modfile="$1/go.mod" k8s.io/kubernetes/cmd/kube-{apiserver,controller-manager,scheduler}@"v$kubernetes" \
			"sigs.k8s.io/controller-runtime@v$runtime"
}

dir=out/kubernetes-$kubernetes
inputs="$runtime $(cat go.mod go.sum hack/kubernetes.sh | cksum)"
if [ "$(cat "$dir/inputs" 2> /dev/null)" != "$inputs" ]; then
	mkdir -p "$dir"
	rm -f "$dir/inputs"
	write_module "$dir" 2> "$dir/log" || { cat "$dir/log" >&2; exit 1; }
	echo "$inputs" > "$dir/inputs"
fi

# As with Go's own tags, kubernetes1.37 means that version or a later one.
tags=disable_grpc_modules
for ((n = 37; n <= $(minor "$kubernetes"); n++)); do
	tags+=,kubernetes1.$n
done
exec go "$command" -mod=mod -modfile="$dir/go.mod" -tags="$tags" "$@"

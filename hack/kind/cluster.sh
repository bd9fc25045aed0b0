#!/bin/sh
# Creates and deletes the kind cluster `drover`, with two workers unless WORKERS is none. Needs docker or podman; without either, it
# installs podman from Debian. Its kubeconfig is bin/kind/kubeconfig; for `run` it is bin/kind/inside.kubeconfig.
# usage: cluster.sh up | down | load ARCHIVE...
#        cluster.sh image PROGRAM PATH      loads localhost/PROGRAM:test, with a program of bin/control-plane at that path
#        cluster.sh exec NODE COMMAND...    runs a command in the container of a node
#        cluster.sh env COMMAND...          runs a command here, with the variables for the engine and the cluster
#        cluster.sh run COMMAND...          runs a command here, but in the network of the control plane's node
set -eu
cd "$(dirname "$0")/../.."
dir=$PWD/bin/kind nodes="drover-control-plane drover-worker drover-worker2"
[ "${WORKERS-}" != none ] || nodes=drover-control-plane
export PATH=$dir:$PWD/bin/tools:$PWD/bin/control-plane:$PATH KUBECONFIG=$dir/kubeconfig

# install PROGRAM PACKAGE... installs Debian's packages where the program is missing.
install() {
	command -v "$1" > /dev/null || { shift; apt-get update -qq && apt-get install -y -qq --no-install-recommends "$@" > /dev/null; }
}

if docker info > /dev/null 2>&1; then
	engine=docker
else
	engine=podman
	install podman podman iptables
	# Nodes find each other by name, by one plugin or the other.
	[ -e /usr/lib/podman/netavark ] || [ -e /usr/lib/cni/dnsname ] || install dnsname golang-github-containernetworking-plugin-dnsname
	[ "$(ulimit -Hn)" = unlimited ] || [ "$(ulimit -Hn)" -ge 1048576 ] || { install runc runc; export CONTAINERS_CONF=$PWD/hack/kind/containers.conf; }
fi
export KIND_EXPERIMENTAL_PROVIDER=$engine

create() {
	down
	rm -rf "$dir/volumes"
	for n in 1 2 3 4 5 6; do mkdir -p "$dir/volumes/$n" && chmod 0777 "$dir/volumes/$n"; done
	kind create cluster --name drover --image "$1" --config "$dir/cluster.yaml" --wait 180s || return 1
	kubectl apply -f hack/kind/volumes.yaml > /dev/null || return 1
	# CoreDNS may start on a worker. Tests make machines of the workers, and the manager drains no node with a pod of kube-system.
	kubectl patch deployment coredns -n kube-system > /dev/null \
		-p '{"spec": {"template": {"spec": {"nodeSelector": {"node-role.kubernetes.io/control-plane": ""}, "tolerations": [{"operator": "Exists"}]}}}}' || return 1
	kind get kubeconfig --name drover --internal | sed 's#https://drover-control-plane:#https://127.0.0.1:#' > "$dir/inside.kubeconfig"
}

down() {
	machines=$($engine ps --all --quiet --filter label=drover.sh/control-plane=drover-control-plane) # of examples/machines/kind
	for container in $nodes $machines; do
		$engine kill "$container" > /dev/null 2>&1 || true # otherwise the engine waits until it has shut down
	done
	[ -z "$machines" ] || $engine rm --force --volumes $machines > /dev/null
	kind delete cluster --name drover
	[ "$(cat manifests/chart/image-tag 2> /dev/null)" != current ] || rm manifests/chart/image-tag # only this cluster had those images
}

up() {
	mkdir -p "$dir/audit" /lib/modules # kind mounts the second
	cp test/integration/testdata/audit-policy.yaml "$dir/audit/policy.yaml"
	: > "$dir/audit/audit.log"
	sed "s#DIR/#$dir/#" hack/kind/cluster.yaml > "$dir/cluster.yaml"
	[ "${WORKERS-}" != none ] || sed -i '/^- role: worker/,+1d' "$dir/cluster.yaml"
	version=$(go list -m -f '{{.Version}}' k8s.io/kubernetes)
	if ! $engine image inspect "localhost/kindnode:$version" > /dev/null 2>&1; then
		# The image that kind v0.33.0 names for this minor version.
		create kindest/node:v1.36.4@sha256:099e049362a1526b2db71494e1947aae99bd16290d7c895f2b7ea312e3cbfaed && return
		echo "No cluster from the public image: building a node image. This takes some minutes."
		[ "$engine" = podman ] || { echo "this needs podman, without a running docker" >&2; exit 1; }
		install mmdebstrap mmdebstrap
		hack/kind/node-image.sh "$version"
	fi
	create "localhost/kindnode:$version"
}

# load imports archives on all nodes. Unlike with `kind load`, a node unpacks an image only when it runs it.
load() {
	for archive; do
		for node in $nodes; do
			$engine exec --interactive $node ctr --namespace k8s.io images import --no-unpack - < "$archive" > /dev/null
		done
	done
}

case ${1-} in
up) up ;;
down) down ;;
load)
	shift
	load "$@"
	;;
image)
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	command install -D "bin/control-plane/$2" "$work/files/$3"
	hack/kind/archive.sh "localhost/$2:test" "$work/files" '{"User": "65532"}' > "$work/image.tar"
	load "$work/image.tar"
	;;
exec)
	shift
	exec $engine exec "$@"
	;;
env) exec "$@" ;;
run)
	shift
	exec nsenter --net="/proc/$($engine inspect --format '{{.State.Pid}}' drover-control-plane)/ns/net" "$@"
	;;
*) sed -n '/^# usage/,/^# .*run /s/^# //p' "$0" >&2; exit 2 ;;
esac

#!/bin/sh
# Builds the image of a kind node, localhost/kindnode, from Debian's packages and Kubernetes' source, for machines that cannot pull
# kindest/node. It contains the images of the control plane.
# usage: node-image.sh KUBERNETES_VERSION
set -eu
cd "$(dirname "$0")/../.."
version=$1 programs=bin/control-plane
work=$(mktemp -d -p "$([ -d /dev/shm ] && echo /dev/shm || echo /tmp)") # dpkg syncs after each file
trap 'wait; rm -rf --one-file-system "$work"' EXIT

# debian DIR OPTION... installs Debian into a directory.
debian() {
	into=$work/$1
	shift
	mmdebstrap --quiet --aptopt='APT::Install-Recommends "false"' --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/doc/*' \
		--dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' "$@" bookworm "$into"
}

# Debian is downloaded while the programs are compiled.
debian node --variant=minbase \
	--include=systemd,dbus,ca-certificates,conntrack,ethtool,iproute2,iptables,kmod,mount,procps,containerd,runc,containernetworking-plugins &
node=$!
debian kube-proxy --variant=extract --include=iptables,busybox-static &
proxy=$!
go run ./hack/controlplane -node
go -C hack/kind build -ldflags '-s -w' -o "$work/coredns.bin" ./coredns
wait $node
wait $proxy

cp -r hack/kind/node/. "$work/node"
cp $programs/kubelet $programs/kubeadm $programs/kubectl "$work/node/usr/bin"
printf %s "$version" > "$work/node/kind/version"
mkdir -p "$work/node/etc/kubernetes/manifests" "$work/node/kind/images"
chroot "$work/node" systemctl --quiet enable kubelet containerd

# Each image has only its own program, so a worker does not unpack those of the control plane.
images=$($programs/kubeadm config images list --kubernetes-version "$version")
for image in $images; do
	name=${image##*/}
	name=${name%:*}
	bin=$work/$name/usr/local/bin entrypoint="\"$name\""
	mkdir -p "$bin" "$work/$name/tmp"
	case $name in
	pause)
		cp "$work/kube-proxy/bin/busybox" "$bin/sleep"
		entrypoint='"sleep", "infinity"'
		sed -i "s#PAUSE#$image#" "$work/node/etc/containerd/config.toml"
		;;
	coredns) mv "$work/coredns.bin" "$bin/coredns" ;;
	kube-proxy)
		cp "$programs/$name" "$bin"
		for link in iptables iptables-save iptables-restore ip6tables ip6tables-save ip6tables-restore; do
			ln -s xtables-nft-multi "$work/$name/usr/sbin/$link"
		done
		;;
	*) cp "$programs/$name" "$bin" ;;
	esac
	hack/kind/archive.sh "$image" "$work/$name" "{\"Entrypoint\": [$entrypoint], \"Env\": [\"PATH=/usr/local/bin:/usr/sbin\"]}" \
		> "$work/node/kind/images/$name.tar"
done

tar -cf "$work/node.tar" --numeric-owner -C "$work/node" .
podman import --quiet --change 'ENTRYPOINT ["/usr/local/bin/entrypoint"]' --change 'ENV container=docker' \
	--change 'STOPSIGNAL SIGRTMIN+3' "$work/node.tar" "localhost/kindnode:$version"

#!/bin/sh
# Builds Drover's images for this machine's architecture.
# usage: images.sh current      from the working tree, with the tag `current`, which the chart then uses; prints the path of the archive
#        images.sh released     from the commit in hack/released, with the tag `released`; prints a directory that has the archive
#                               images.tar and the chart of that commit. It builds each commit only once.
set -eu
cd "$(dirname "$0")/../.."
root=$PWD arch=$(go env GOARCH)

# Both functions pass -next "": the cluster has the version in go.mod, and a second scheduler would compile Kubernetes again.
current() {
	bin/tools/images -next "" -arch "$arch" -tag current -dir bin/kind/current >&2
	echo "$root/bin/kind/current/drover-$arch.tar"
}

released() {
	commit=$(cat hack/released)
	git cat-file -e "$commit^{commit}" 2> /dev/null ||
		{ echo "hack/released: commit \"$commit\" is not in this clone: run git fetch --unshallow" >&2; exit 1; }
	out=$root/bin/kind/released/$commit-$arch
	# images.tar is moved there last, so an interrupted build is repeated.
	if [ ! -f "$out/images.tar" ]; then
		work=$(mktemp -d)
		trap 'rm -rf "$work"' EXIT
		git archive --output "$work/source.tar" --prefix source/ "$commit"
		tar -xf "$work/source.tar" -C "$work"
		go -C "$work/source/hack/tools" build -o "$work/images" ./images
		# The command images clears GOFLAGS, and other compiler flags would compile all of Kubernetes again. So the flags are passed
		# in a copy of the go command's configuration file.
		[ ! -f "$(go env GOENV)" ] || cp "$(go env GOENV)" "$work/go.env"
		flags=$(go env GOFLAGS)
		export GOENV="$work/go.env"
		go env -w GOFLAGS="$flags"
		(cd "$work/source" && "$work/images" -next "" -arch "$arch" -tag released >&2)
		rm -rf "$root/bin/kind/released"
		mkdir -p "$out"
		mv "$work/source/manifests/chart" "$work/source/out/images/drover-$arch.tar" "$out"
		mv "$out/drover-$arch.tar" "$out/images.tar"
	fi
	echo "$out"
}

case ${1-} in
current | released) "$1" ;;
*) sed -n '/^# usage/,/^set /s/^# //p' "$0" >&2; exit 2 ;;
esac

#!/bin/sh
# Writes the files of a release into out/release/VERSION. `make release` calls it: see CONTRIBUTING.md. It creates no git tag.
# usage: release.sh VERSION PLATFORMS [REGISTRY]     with a registry, it pushes the images there, and the chart and the manifest name it
set -eu
cd "$(dirname "$0")/.."
version=${1-} platforms=${2-} registry=${3-}
registry=${registry%/}

refuse() {
	echo "$*" >&2
	exit 2
}

# Helm and krew need a semantic version, and the tag of an image cannot have a plus sign.
number='(0|[1-9][0-9]*)'
echo "$version" | grep -qxE "v$number\.$number\.$number(-[0-9A-Za-z.-]+)?" || refuse "VERSION \"$version\": must be like v0.6.0 or v0.6.0-rc.1"

architectures=
for platform in $platforms; do
	case $platform in
	linux/amd64 | linux/arm64) architectures=${architectures:+$architectures,}${platform#*/} ;;
	darwin/amd64 | darwin/arm64) ;;
	*) refuse "PLATFORMS \"$platform\": must be linux/amd64, linux/arm64, darwin/amd64 or darwin/arm64" ;;
	esac
done
[ -n "$architectures" ] || refuse "PLATFORMS \"$platforms\": must have linux/amd64 or linux/arm64, for the images"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM HUP
files=$work/files
mkdir "$files"

chart() {
	cp -R manifests/chart "$work/chart"
	rm -f "$work/chart/image-tag"
	cp LICENSE "$work/chart"
	sed -e "/^image:/,/^\$/s|^  tag: \"\".*|  tag: $version|" -e "/^image:/,/^\$/s|^  registry: \"\"|  registry: \"$registry\"|" \
		manifests/chart/values.yaml > "$work/chart/values.yaml"
	bin/tools/helm package "$work/chart" --version "${version#v}" --app-version "$version" --destination "$files" > /dev/null
}

# The Job for an uninstall is of no use without Helm.
render() {
	bin/tools/helm template drover "$files/drover-${version#v}.tgz" --no-hooks --kube-version "$1"
}

manifests() {
	render "$(go list -m -f '{{.Version}}' k8s.io/kubernetes)" > "$files/install.yaml"
	read -r next _ < hack/next
	render "$next" > "$files/install-${next%.*}.yaml"
	image=${registry:+$registry/}drover-manager:$version
	grep -qF "image: $image" "$files/install.yaml" || refuse "the packaged chart does not name the image $image: check image in values.yaml"
	cp manifests/examples/pod.yaml "$files"
}

archives() {
	ldflags="-s -w $(hack/ldflags.sh "$version")"
	cp LICENSE "$work"
	mkdir "$work/examples"
	cp -R examples/machines "$work/examples"
	for platform in $platforms; do
		os=${platform%/*} arch=${platform#*/}
		echo "building drover-autoscaler for $platform"
		GOOS=$os GOARCH=$arch go build -ldflags="$ldflags" -o "$work/drover-autoscaler" ./cmd/autoscaler
		tar -czf "$files/drover-autoscaler_${os}_$arch.tar.gz" -C "$work" drover-autoscaler LICENSE
		echo "building drover-provider-command for $platform"
		for program in provider-command certificates; do
			GOOS=$os GOARCH=$arch go build -ldflags="$ldflags" -o "$work/drover-$program" "./cmd/$program"
		done
		tar -czf "$files/drover-provider-command_${os}_$arch.tar.gz" -C "$work" drover-provider-command drover-certificates examples LICENSE
	done
	echo "building kubectl-drover for $platforms"
	VERSION=$version PLATFORMS=$platforms hack/krew.sh "$files" > /dev/null
}

images() {
	bin/tools/images -dir "$work/images" -arch "$architectures" -tag "$version" -chart "" -push "$registry"
	mv "$work"/images/*.tar "$files"
}

chart
manifests
archives
images # last, so that nothing is pushed if another step fails
(cd "$files" && sha256sum -- *) > "$work/checksums.txt"
mv "$work/checksums.txt" "$files"

out=out/release/$version
mkdir -p out/release
rm -rf "$out"
mv "$files" "$out"
ls -d "$out"/*

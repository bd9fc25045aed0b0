#!/bin/sh
# Writes the fixtures of a release with the code of that release. See README.md.
set -eu
release=${1:?usage: write.sh COMMIT}
here=$(cd "$(dirname "$0")" && pwd)
root=$here/../..
fixtures=$here/testdata/$release
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT

git -C "$root" archive "$release" | tar -x -C "$copy"
cp "$root/go.mod" "$root/go.sum" "$copy"
cp -R "$here/testdata/write/." "$copy"
cp -R "$fixtures/write/." "$copy"
for made in crd state queue read kueue sentences situations moves backups roster \
	nodes.json node-with-devices.json record.json share.json request.json machines.json; do
	rm -rf "${fixtures:?}/$made"
done
mkdir "$fixtures/crd"
find "$copy/manifests" -path '*/crd/*' -name '*_*s.yaml' ! -name user_roles.yaml -exec cp {} "$fixtures/crd" \;

packages=$(cd "$fixtures/write" && find . -name '*_test.go' -exec dirname {} \; | sort -u)
cd "$copy"
if [ -f adapt.sh ]; then sh adapt.sh; fi
# shellcheck disable=SC2086 # one argument for each package
FIXTURES=$fixtures go test -vet=off -count=1 -run '^TestWriteFixtures' $packages
find "$fixtures" -name .lock -delete

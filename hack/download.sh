#!/bin/sh
# Installs a tool from conda-forge, in the version that hack/tools/go.mod requires. It fails if micromamba is not installed, or if
# conda-forge does not have that version. The Makefile then compiles the tool.
# usage: download.sh FILE GO_PACKAGE     the conda package has the name of the file
set -eu
file=$1 name=${1##*/}
command -v micromamba > /dev/null || exit 1
version=$(go -C "$(dirname "$0")/tools" list -m -f '{{.Version}}' "${2%/cmd/*}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
echo "downloading $name $version from conda-forge"
micromamba create --quiet --yes --override-channels --channel conda-forge --prefix "$work/env" "$name==${version#v}"
install "$work/env/bin/$name" "$file"

#!/bin/sh
# Writes an image with the files of DIR to the standard output, in the format of `docker save`. It needs no container engine.
# usage: archive.sh NAME DIR CONFIG     CONFIG is JSON, such as {"Entrypoint": ["/program"]}
set -eu
name=$1 files=$2 config=$3
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

layer=$(tar -c --numeric-owner -C "$files" . | tee "$work/layer.tar" | sha256sum | cut -d' ' -f1)
printf '{"architecture": "%s", "os": "linux", "config": %s, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}' \
	"$(go env GOARCH)" "$config" "$layer" > "$work/config.json"
printf '[{"Config": "config.json", "RepoTags": ["%s"], "Layers": ["layer.tar"]}]' "$name" > "$work/manifest.json"
tar -c -C "$work" layer.tar config.json manifest.json

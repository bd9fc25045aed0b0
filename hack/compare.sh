#!/usr/bin/env bash
# Compares the simulator's results of two commits. `hack/compare.sh -h` lists the options.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
# `go run` would turn each exit status into 1.
go -C "$root" build -o out/compare/compare ./hack/compare
exec "$root/out/compare/compare" -repository "$root" "$@"

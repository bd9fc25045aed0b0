#!/usr/bin/env bash
# Fails if formatting, go.mod or generated files are out of date. It generates them in a copy of the repository.
# Also fails on an incompatible change since the commit in hack/released: see CONTRIBUTING.md#the-api-gate.
set -euo pipefail
cd "$(dirname "$0")/.."

failed=0
complain() { printf 'verify: %s\n' "$*" >&2; failed=1; }

unformatted=$(git ls-files -co --exclude-standard '*.go' | while read -r f; do [ -f "$f" ] && gofmt -l "$f"; done || true)
[ -z "$unformatted" ] || complain "gofmt would change: $(echo $unformatted)"

for mod in $(git ls-files -co --exclude-standard 'go.mod' 'hack/compat/go.mod' 'hack/controlplane/*go.mod' 'test/*go.mod'); do
	diff=$(cd "$(dirname "$mod")" && go mod tidy -diff 2>&1) || { echo "$diff" >&2; complain "$mod is stale: run go mod tidy there"; }
done

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
git ls-files -co --exclude-standard -z | while IFS= read -r -d '' f; do [ -e "$f" ] && printf '%s\0' "$f"; done |
	tar --null -T - -cf - | tar -xf - -C "$copy"
mkdir -p "$copy/bin" && ln -s "$PWD/bin/tools" "$copy/bin/tools"
make -C "$copy" -s generate TOOLS="$PWD/bin/tools" >/dev/null
if ! diff -rq --exclude bin . "$copy" --exclude .git --exclude out --exclude .cache >/dev/null; then
	diff -r --exclude bin --exclude .git --exclude out --exclude .cache -u . "$copy" | head -60 >&2 || true
	complain "generated files are stale: run make generate"
fi

PATH="$PWD/bin/tools:$PATH" go -C hack/compat run . -root "$PWD" >&2 || complain "the comparison with the release has failed"

[ "$failed" = 0 ] && echo "verify: everything that is generated is up to date, and compatible with the release"
exit "$failed"

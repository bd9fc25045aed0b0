#!/bin/sh
# Prints the linker flags that set what Drover's programs print for --version. Run it in the root of the repository.
#
#   go build -ldflags "$(hack/ldflags.sh v0.1.0)" ./cmd/manager
#
# Without an argument, the version is the commit's tag, or devel. The flags contain no time, so that a program is linked
# again only if the commit changes.
set -eu

version=${1:-} commit=unknown
# Without .git this is an unpacked archive, and git would report the commit of a repository around it.
if [ -e .git ] && head=$(git rev-parse --verify --quiet HEAD 2>/dev/null); then
	commit=$head
	if [ -n "$(git --no-optional-locks status --porcelain)" ]; then
		commit=$head-dirty
	elif [ -z "$version" ]; then
		version=$(git describe --tags --exact-match --match 'v[0-9]*' 2>/dev/null || true)
	fi
fi
case $version in
*[!A-Za-z0-9._+-]*)
	echo "version \"$version\": must have only letters, digits and . _ + -" >&2
	exit 1
	;;
esac
package=github.com/drover-sh/drover/internal/base/version
echo "-X $package.linkedVersion=${version:-devel} -X $package.linkedCommit=$commit"

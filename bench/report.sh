#!/bin/sh
# Wraps the simulator's HTML report in an SVG, which a Markdown page can show.
# usage: drover-autoscaler simulate -f FILE -o html | report.sh > report.svg
set -eu
page=$(cat)
[ -n "$page" ] || { echo "report.sh: the standard input is empty" >&2; exit 1; }
size='width="830" height="1560"'
echo "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 830 1560\" $size role=\"img\">"
printf '%s\n' "$page" | sed -n '/^<title>/p; /^<style>/,/^<\/style>/p' | sed 's/prefers-color-scheme: /prefers-color-scheme:/'
echo "<switch><foreignObject $size>"
printf '%s\n' "$page" | sed -n '/^<body>/,/^<\/body>/p' |
	sed 's#<body>#<body xmlns="http://www.w3.org/1999/xhtml" style="height:100vh">#; s#<svg #<svg xmlns="http://www.w3.org/2000/svg" #'
echo '</foreignObject><text x="20" y="40">This picture needs a web browser.</text></switch>'
echo '</svg>'

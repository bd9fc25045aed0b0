#!/bin/sh
# Draws the plots of the simulator's HTML report as plain SVG, which a Markdown page can show.
# usage: drover-autoscaler simulate -f FILE -o html | report.sh > report.svg
set -eu
page=$(cat)
plots=$(printf '%s\n' "$page" | grep -c '^<figure>') || { echo "report.sh: the standard input has no plots" >&2; exit 1; }
height=$((plots * 170 + 10))

cat <<END
<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 800 $height" width="800" height="$height" role="img">
$(printf '%s\n' "$page" | grep '^<title>')
<style>
text{font:12px system-ui,sans-serif;fill:#59636e}
.heading{font-size:14px;font-weight:600;fill:#1f2328}
.page{fill:#fff}
.grid{stroke:#e2e6ea}
path{fill:currentColor;stroke:currentColor}
path.line{fill:none;stroke-width:2}
path.bound{stroke-width:1}
.key{fill:currentColor}
.line{color:#0b62c4}.band{color:#93bdee}.bound{color:#1f2328}.waiting{color:#b97700}.evictions{color:#7a54c7}.jobs{color:#d1242f}
@media (prefers-color-scheme:dark){
text{fill:#9198a1}
.heading{fill:#f0f6fc}
.page{fill:#0d1117}
.grid{stroke:#2c333b}
.line{color:#6cb2ff}.band{color:#35639a}.bound{color:#f0f6fc}.waiting{color:#e8b04a}.evictions{color:#b096f0}.jobs{color:#ff7078}
}
</style>
<rect class="page" width="800" height="$height" rx="6"/>
END

# Each record is a tag with the text after it. In the report, the paths of a plot fill a square of 1000 by 1000.
printf '%s\n' "$page" | awk '
BEGIN { RS = "<"; FS = "\""; left = 50; width = 720; height = 105; top = -130 }

# scaled returns the commands of a path, moved into the present plot.
function scaled(path,    out, command, numbers) {
	while (match(path, /[A-Z][^A-Z]*/)) {
		command = substr(path, RSTART, 1)
		split(substr(path, RSTART + 1, RLENGTH - 1), numbers, " ")
		path = substr(path, RSTART + RLENGTH)
		out = out command
		if (command ~ /[MLH]/) out = out sprintf("%.1f", left + numbers[1] * width / 1000)
		if (command ~ /[ML]/) out = out sprintf(" %.1f", top + numbers[2] * height / 1000)
		if (command == "V") out = out sprintf("%.1f", top + numbers[1] * height / 1000)
	}
	return out
}

{ text = substr($0, index($0, ">") + 1); share = substr($4, index($4, ":") + 1) / 100 }
/^figure>/ { top += 170; keyX = 400; inFigure = 1 }
/^\/figure>/ { inFigure = 0 }
!inFigure { next }
/^h3>/ { printf "<text class=\"heading\" x=\"%d\" y=\"%d\">%s</text>\n", left, top - 14, text }
/^span class="key/ {
	printf "<rect class=\"%s\" x=\"%d\" y=\"%d\" width=\"14\" height=\"4\"/>", $2, keyX, top - 20
	printf "<text x=\"%d\" y=\"%d\">%s</text>\n", keyX + 19, top - 14, text
	keyX += 35 + 7 * length(text)
}
/^div class="x"/ {
	x = left + share * width
	printf "<line class=\"grid\" x1=\"%d\" x2=\"%d\" y1=\"%d\" y2=\"%d\"/>", x, x, top, top + height
	label = sprintf("x=\"%d\" y=\"%d\" text-anchor=\"middle\"", x, top + height + 16)
}
/^div class="y"/ {
	y = top + (1 - share) * height
	printf "<line class=\"grid\" x1=\"%d\" x2=\"%d\" y1=\"%d\" y2=\"%d\"/>", left, left + width, y, y
	label = sprintf("x=\"%d\" y=\"%d\" text-anchor=\"end\"", left - 6, y + 4)
}
/^span>/ { printf "<text %s>%s</text>\n", label, text }
/^path / { printf "<path class=\"%s\" d=\"%s\"/>\n", $2, scaled($4) }
'
echo '</svg>'

package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	// shownInputs is for how many inputs the report shows lines, and shownLines how many of each side.
	shownInputs = 10
	shownLines  = 3
	lineWidth   = 240
)

type report struct {
	out     io.Writer
	options options
	// names are those of the old and the new side.
	names [2]string
	// dir gets the scenario and both traces of each input that differs.
	dir string
	// notRun counts the files and inputs that were left out before the simulations.
	notRun int
}

// differs also reports a crash on both sides: such an input was not compared.
func (p pair) differs() bool {
	return p.traces[0].crashed || p.traces[1].crashed || !slices.Equal(p.traces[0].Lines, p.traces[1].Lines)
}

func (r report) write(pairs []pair) (equal bool, err error) {
	if err := os.RemoveAll(r.dir); err != nil {
		return false, err
	}
	var compared, different []pair
	var refused []string
	for _, p := range pairs {
		if p.traces[0].Invalid { // a scenario may use a field that is newer than the old side
			fmt.Fprintf(r.out, "left out %s: in %s it is %s\n", p.name, r.names[0], shorten(strings.ReplaceAll(p.traces[0].Lines[0], "\n", "; "), 0))
			if p.also && p.traces[1].Invalid {
				refused = append(refused, p.name)
			}
			continue
		}
		compared = append(compared, p)
		if p.differs() {
			different = append(different, p)
		}
	}
	if len(compared) == 0 {
		return false, fmt.Errorf("%s accepts none of the inputs", r.names[0])
	}
	// The shortest trace is the easiest to understand.
	slices.SortStableFunc(different, func(a, b pair) int { return cmp.Compare(len(a.traces[0].Lines), len(b.traces[0].Lines)) })
	for i, p := range different {
		if err := r.save(p); err != nil {
			return false, err
		}
		fmt.Fprintln(r.out, "DIFFERS", p.name)
		if i < shownInputs {
			fmt.Fprint(r.out, firstDifference(p.traces[0].Lines, p.traces[1].Lines))
		}
	}
	if len(different) > 0 {
		r.explain(different[0])
	}
	r.writeTimes(compared)
	fmt.Fprintf(r.out, "%d of %d inputs differ, %d left out\n", len(different), len(compared), r.notRun+len(pairs)-len(compared))
	if len(refused) > 0 {
		return false, fmt.Errorf("-also: both sides refuse %s", strings.Join(refused, ", "))
	}
	return len(different) == 0, nil
}

var unsafeInFileName = regexp.MustCompile(`[^\w.-]+`)

func (r report) stemOf(p pair) string {
	return filepath.Join(r.dir, strings.Trim(unsafeInFileName.ReplaceAllString(strings.TrimSuffix(p.name, ".yaml"), "_"), "_."))
}

func (r report) save(p pair) error {
	if err := os.MkdirAll(r.dir, 0o750); err != nil {
		return err
	}
	for extension, lines := range map[string][]string{".yaml": {strings.TrimSuffix(p.text, "\n")}, ".old": p.traces[0].Lines, ".new": p.traces[1].Lines} {
		if err := os.WriteFile(r.stemOf(p)+extension, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (r report) explain(p pair) {
	again := slices.Concat([]string{"hack/compare.sh"}, r.options.commits, []string{fmt.Sprintf("-random %d -loads %d", r.options.random, r.options.loads)})
	for _, path := range r.options.also {
		again = append(again, fmt.Sprintf("-also '%s'", path))
	}
	fmt.Fprintf(r.out, "\nTo look at the first:\n  diff %[1]s.old %[1]s.new\n", r.stemOf(p))
	if p.tracer == autoscalerTracer {
		fmt.Fprintf(r.out, "  go run ./cmd/autoscaler simulate -f %s.yaml\n", r.stemOf(p))
	}
	fmt.Fprintf(r.out, "  %s -only '^%s$'\n\n", strings.Join(again, " "), regexp.QuoteMeta(p.name))
}

func (r report) writeTimes(pairs []pair) {
	var sums [2]time.Duration
	note := ""
	for _, p := range pairs {
		if p.traces[0].crashed || p.traces[1].crashed {
			continue
		}
		for i, t := range p.traces {
			sums[i] += t.CPU
			if t.cached {
				note = " (with times from the cache; -fresh measures both)"
			}
		}
	}
	if sums[0] > 0 {
		fmt.Fprintf(r.out, "CPU time: %s %.1f s, %s %.1f s, ratio %.2f%s\n", r.names[0], sums[0].Seconds(), r.names[1], sums[1].Seconds(),
			sums[1].Seconds()/sums[0].Seconds(), note)
	}
}

// firstDifference shows both traces from the first line in which they differ. The later differences mostly follow from that one.
func firstDifference(before, after []string) string {
	first := commonPrefix(before, after)
	before = before[first:]
	after = after[first:]
	for len(before) > 0 && len(after) > 0 && before[len(before)-1] == after[len(after)-1] {
		before = before[:len(before)-1]
		after = after[:len(after)-1]
	}
	column := 0
	if len(before) > 0 && len(after) > 0 {
		column = commonPrefix([]rune(before[0]), []rune(after[0]))
	}
	var text strings.Builder
	show := func(sign string, lines []string) {
		for _, line := range lines[:min(len(lines), shownLines)] {
			fmt.Fprintf(&text, "  %s %s\n", sign, shorten(line, column))
		}
	}
	show("-", before)
	show("+", after)
	return text.String()
}

func commonPrefix[T comparable](a, b []T) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// shorten cuts a long line. It keeps the beginning, and the text around a column.
func shorten(line string, column int) string {
	const third = lineWidth / 3
	runes := []rune(line)
	if len(runes) > lineWidth && column > 2*third && column < len(runes) {
		runes = slices.Concat(runes[:third], []rune("…"), runes[column-third:])
	}
	if len(runes) > lineWidth {
		return string(runes[:lineWidth]) + "…"
	}
	return string(runes)
}

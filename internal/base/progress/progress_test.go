package progress

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheLineIsWrittenEachSecondAndErasedAtTheEnd(t *testing.T) {
	for name, c := range map[string]struct {
		lasts time.Duration
		width int
		want  string
	}{
		"a quick command":   {lasts: 900 * time.Millisecond},
		"a slow command":    {lasts: 2500 * time.Millisecond, want: `<[1s] reading a\x1b<[2s] reading a\x1b<`},
		"a narrow terminal": {lasts: 1500 * time.Millisecond, width: 10, want: "<[1s] read<"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var out strings.Builder
				line := start(&out, func() int { return c.width })
				line.Show("starting")
				line.Show("reading %s", "a\x1b")
				<-time.After(c.lasts)
				line.Stop()
				line.Stop()
				if got := strings.ReplaceAll(out.String(), eraseLine, "<"); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestAWarningDoesNotMixWithTheLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		line := start(&out, func() int { return 0 })
		line.Show("reading")
		<-time.After(1500 * time.Millisecond)
		fmt.Fprintln(line.Above(&out), "Warning")
		line.Stop()
		if want := eraseLine + "[1s] reading" + eraseLine + "Warning\n"; out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	})
}

func TestAFileGetsNoProgress(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	line := Start(file)
	line.Show("reading")
	line.Stop()
	if line != nil {
		t.Error("a file has a line")
	}
}

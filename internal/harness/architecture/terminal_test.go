package architecture

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// printsNoUsersText are the files and folders of the product that may print with package fmt.
var printsNoUsersText = []string{
	"internal/base/terminal", "internal/harness",
	"cmd/scheduler/app/command.go",              // prints the version
	"internal/providers/karpenter/ec2/generate", // prints a source file
	// These write to a hash.
	"internal/capacity/devices/allocation/classes.go", "internal/simulate/revisions.go",
}

var (
	anyPrint = regexp.MustCompile(`\bfmt\.(Print|Fprint)`)
	// safePrint writes to a buffer, or escapes.
	safePrint = regexp.MustCompile(`\bfmt\.Fprint\w*\((&|terminal\.NewWriter\()`)
)

func TestProgramsPrintOnlyThroughPackageTerminal(t *testing.T) {
	for _, p := range list(t, modulePath+"/...") {
		for _, file := range p.GoFiles {
			name := path.Join(folder(p.ImportPath), file)
			if anyWithin(name, notTheProduct) || anyWithin(name, printsNoUsersText) {
				continue
			}
			source, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			for i, line := range strings.Split(string(source), "\n") {
				code, _, _ := strings.Cut(line, "// ")
				if anyPrint.MatchString(code) && !safePrint.MatchString(code) {
					t.Errorf("%s:%d: print with terminal.NewPrinter, which escapes users' text", name, i+1)
				}
			}
		}
	}
}

package playground

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/pages"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/harness/process"
)

// repeatable matches the commands that a reader can repeat without harm, until they succeed and print what the page shows.
var repeatable = regexp.MustCompile(`^kubectl (get|wait|drover|apply) `)

// TestTutorials enters the commands of each tutorial in a shell, and compares their output with the page.
func TestTutorials(t *testing.T) {
	root, err := controlplane.RepositoryRoot()
	must(t, err)
	t.Chdir(root)
	files, err := filepath.Glob(filepath.Join("docs/tutorials", "*.md"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no tutorials: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			steps, err := pages.Steps(file)
			must(t, err)
			r := newReader(t)
			for _, step := range steps {
				switch {
				case strings.HasPrefix(step.Command, "make "): // the suite has built the programs
				case strings.HasPrefix(step.Command, "bin/playground up"):
					r.startPlayground(step)
				default:
					r.follow(step)
				}
			}
		})
	}
}

// reader has two terminals: one with the playground, and a shell for all other commands.
type reader struct {
	t     *testing.T
	dir   string
	group *process.Group
	input *os.File // of the shell: it takes the path of a script in each line
	count int      // of the scripts
	logs  string   // directory with the logs of the playground's programs
}

// shellLoop runs each script in the shell itself, so that variables and background jobs stay.
const shellLoop = `while read -r script <&3; do source "$script" > "$script.out" 2>&1; echo $? > "$script.status"; done 3< "$0"`

func newReader(t *testing.T) *reader {
	r := &reader{t: t, dir: t.TempDir()}
	var err error
	r.group, err = process.NewGroup(r.dir)
	must(t, err)
	t.Cleanup(func() { must(t, r.group.Stop(stepTimeout)) })

	pipe := filepath.Join(r.dir, "input")
	must(t, syscall.Mkfifo(pipe, 0o600))
	r.input, err = os.OpenFile(pipe, os.O_RDWR, 0) // does not wait for the shell to open it
	must(t, err)
	t.Cleanup(func() { _ = r.input.Close() })

	kubectl, err := controlplane.Binary("kubectl") // with KUBEBUILDER_ASSETS, it is not where the pages expect it
	must(t, err)
	_, err = r.group.Start(process.Spec{Name: "shell", Path: "bash", Args: []string{"-o", "pipefail", "-c", shellLoop, pipe}, Env: []string{
		"PATH=" + filepath.Dir(kubectl) + ":" + os.Getenv("PATH"),
		"KUBECONFIG=" + os.DevNull, // no command may reach the developer's cluster
		"KUBECACHEDIR=" + filepath.Join(r.dir, "cache"),
	}})
	must(t, err)
	return r
}

// startPlayground runs the command in the first terminal, and pastes the lines with `export` into the second.
func (r *reader) startPlayground(step pages.Step) {
	r.t.Helper()
	playground, err := r.group.Start(process.Spec{Name: "playground", Path: "bash", Args: []string{"-c", "exec " + step.Command}})
	must(r.t, err)
	var output string
	poller.Until(r.t, step.String()+" prints:\n"+step.Output, func(context.Context) error {
		text, err := os.ReadFile(playground.LogFile())
		output = string(text)
		if !playground.Running() {
			return polling.Abort(fmt.Errorf("it has ended: %s", output))
		}
		return errors.Join(err, polling.Expect(step.Shows(output), output))
	})
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, "export ") {
			r.follow(pages.Step{Block: step.Block, Command: line})
		}
		if dir, ok := strings.CutPrefix(line, "export PLAYGROUND="); ok {
			r.logs = filepath.Join(strings.TrimSpace(dir), "logs")
		}
	}
}

// follow enters a command, which has to succeed and to print what the page shows.
func (r *reader) follow(step pages.Step) {
	r.t.Helper()
	patient := poller
	patient.MaxPause = 10 * poller.Interval
	patient.Dump = r.lastLogs
	patient.Until(r.t, step.String()+"\n"+step.Output, func(ctx context.Context) error {
		output, err := r.enter(ctx, step.Command)
		if err == nil && (step.Output == "" || step.Shows(output)) {
			r.t.Logf("$ %s\n%s", step.Command, output)
			return nil
		}
		err = errors.Join(err, errors.New("\n"+output))
		if repeatable.MatchString(step.Command) {
			return err
		}
		return polling.Abort(err)
	})
}

// enter runs a command in the shell, and waits for its end.
func (r *reader) enter(ctx context.Context, command string) (output string, err error) {
	r.count++
	script := filepath.Join(r.dir, fmt.Sprint("script-", r.count))
	if err := os.WriteFile(script, []byte(command+"\n"), 0o600); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintln(r.input, script); err != nil {
		return "", err
	}
	var status []byte
	err = poller.Poll(ctx, func(context.Context) error {
		status, _ = os.ReadFile(script + ".status")
		return polling.Expect(len(status) > 0, "the command has not ended")
	})
	if err == nil && string(status) != "0\n" {
		err = fmt.Errorf("exit status %s", status)
	}
	text, readErr := os.ReadFile(script + ".out")
	return string(text), errors.Join(err, readErr)
}

// lastLogs returns the end of each log, as the playground deletes them when it stops.
func (r *reader) lastLogs() (text string) {
	entries, _ := os.ReadDir(r.logs)
	for _, entry := range entries {
		text += entry.Name() + ":\n" + process.Tail(filepath.Join(r.logs, entry.Name()), 15) + "\n"
	}
	return text
}

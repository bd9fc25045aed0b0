package kubectl

import (
	"regexp"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/kueue/backlog"
	"github.com/drover-sh/drover/internal/kueue/describe"
)

func (q *Queue) print(out terminal.Printer) {
	if len(q.Workloads) == 0 && q.namespace == "" {
		out.Println("No workloads run or wait.")
		return
	}
	if len(q.Workloads) == 0 {
		out.Printf("No workloads run or wait in namespace %s.\n", q.namespace)
		return
	}
	inNamespace := func(namespace string, row terminal.Text) terminal.Text {
		if q.namespace != "" {
			return row
		}
		return terminal.Sprintf("%s\t%s", namespace, row)
	}
	rows := []terminal.Text{inNamespace("NAMESPACE", "JOB\tQUEUE\tPRIORITY\tSIZE\tSTATE\tFOR\tEXPECTED\tREASON")}
	for i := range q.Workloads {
		w := &q.Workloads[i]
		rows = append(rows, inNamespace(w.Namespace, terminal.Sprintf("%s\t%s\t%d\t%s\t%s\t%s\t%s\t%s", w.Job, orDash(w.Queue), w.Priority, w.size(),
			w.State, humanDuration(q.now.Sub(w.Since)), w.expected(q.now), shortReason(w.Message))))
	}
	printColumns(out, "", rows)
}

// humanDuration prints a negative duration as 0s. The clocks of the cluster and of the user may differ.
func humanDuration(d time.Duration) string { return duration.HumanDuration(max(d, 0)) }

// size returns the number of pods, and the sum of the resource that says most about them.
func (w *QueuedWorkload) size() string {
	pods := describe.Count(w.Pods, "pod")
	if name, amount := describe.Dominant(w.requests); amount > 0 {
		return pods + ", " + describe.Quantity(name, amount)
	}
	return pods
}

// expected returns the next event of a workload.
func (w *QueuedWorkload) expected(now time.Time) string {
	in := func(at *time.Time) string { return humanDuration(at.Sub(now)) }
	switch {
	case w.ExpectedEnd != nil:
		return "ends within " + in(w.ExpectedEnd)
	case w.QueuedAgainAt != nil:
		return "queued again in " + in(w.QueuedAgainAt)
	case w.ExpectedStart != nil && w.FirmStart:
		return "starts within " + in(w.ExpectedStart)
	case w.ExpectedStart != nil:
		return "may start in " + in(w.ExpectedStart)
	case w.State == backlog.Running:
		return "no time limit"
	}
	return "-"
}

// boilerplate matches the start of Kueue's message about quota, which would push the cause out of the table.
var boilerplate = regexp.MustCompile(`^couldn't assign flavors to pod set [^:]*: `)

// maxReason is the number of characters of a reason in the table. The command why and --output have the rest.
const maxReason = 100

func shortReason(message string) string {
	characters := []rune(boilerplate.ReplaceAllString(message, ""))
	if len(characters) > maxReason {
		return string(characters[:maxReason-1]) + "…"
	}
	return string(characters)
}

package lifecycle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

// This file keeps the provider's errors, so that the feed can show them. No decision depends on them, and they are not stored.

const (
	// listPatience is how long lists have to fail before users are told. A provider that is starting refuses the first ones.
	listPatience = 5 * time.Second
	// maxErrorText bounds the text of one error, so that an event has room for two.
	maxErrorText = 420
	cannotList   = "the provider cannot list the machines: "
)

type providerErrors struct {
	// listsFailSince is zero if the last list has succeeded. list is its error, after listPatience.
	listsFailSince time.Time
	list           string
	// terminations are by machine ID.
	terminations map[string]terminationErrors
}

// terminationErrors are the two ways in which the termination of a machine can fail.
type terminationErrors struct {
	// refused is the error of the last call. listed is what the provider's last list says about a call that it has accepted.
	refused, listed string
}

// FailedTermination is a machine that the provider fails to terminate.
type FailedTermination struct{ Machine, Error string }

// ListFailed records the error of a list.
func (s *Machines) ListFailed(now time.Time, err error) {
	s.errors.listsFailSince = cmp.Or(s.errors.listsFailSince, now)
	if now.Sub(s.errors.listsFailSince) >= listPatience {
		s.setListError(cmp.Or(Shorten(err.Error()), "no message"))
	}
}

func (s *Machines) listSucceeded() {
	s.errors.listsFailSince = time.Time{}
	s.setListError("")
}

func (s *Machines) setListError(text string) {
	if s.errors.list == text {
		return
	}
	s.errors.list = text
	s.SchedulePublish()
	if text != "" {
		s.Note("", cannotList+text)
	}
}

// FirstListError returns why there has been no list since the start, without which nothing is planned. It is empty if lists do not fail.
// Tenants read it, so it does not quote the provider.
func (s *Machines) FirstListError() string {
	if s.Handover.everListed || s.errors.list == "" {
		return ""
	}
	return cannotList + providerevent.Withheld
}

// TerminateAnswered records the result of a call to terminate a machine.
func (s *Machines) TerminateAnswered(m *machine.Machine, err error) {
	errs := s.errors.terminations[m.ID]
	errs.refused = ""
	if err != nil {
		errs.refused = Shorten(err.Error())
	}
	s.setTerminationErrors(m, errs)
}

// terminationListed records what a list says about the termination of a machine.
func (s *Machines) terminationListed(m *machine.Machine, text string) {
	errs := s.errors.terminations[m.ID]
	text = Shorten(text)
	if text != "" && text != errs.listed {
		s.Remark(m, "the provider cannot terminate it: "+text)
	}
	errs.listed = text
	s.setTerminationErrors(m, errs)
}

func (s *Machines) setTerminationErrors(m *machine.Machine, errs terminationErrors) {
	if s.errors.terminations[m.ID] != errs {
		maputil.Put(&s.errors.terminations, m.ID, errs)
		s.SchedulePublish()
	}
}

// FailedTerminations returns the machines that may still run because their termination fails, sorted by ID.
func (s *Machines) FailedTerminations() (failed []FailedTermination) {
	for _, id := range slices.Sorted(maps.Keys(s.errors.terminations)) {
		errs := s.errors.terminations[id]
		text := cmp.Or(errs.refused, errs.listed)
		if m := s.ByID[id]; text != "" && m.Ending() && m.UsesStock() {
			failed = append(failed, FailedTermination{Machine: id, Error: text})
		}
	}
	return failed
}

// ProviderError describes what fails at the provider. Only private quotes the provider. Both results are empty if nothing fails.
func (s *Machines) ProviderError() (public, private string) {
	var failures, quoted []string
	add := func(phrase, quote string) {
		failures = append(failures, phrase+providerevent.Withheld)
		quoted = append(quoted, phrase+quote)
	}
	if s.errors.list != "" {
		add(cannotList, s.errors.list)
	}
	if failed := s.FailedTerminations(); len(failed) > 0 {
		machines := "machine " + failed[0].Machine
		if len(failed) > 1 {
			machines = fmt.Sprintf("%d machines, such as %s", len(failed), failed[0].Machine)
		}
		add("the provider cannot terminate "+machines+": ", failed[0].Error)
	}
	return strings.Join(failures, "; "), strings.Join(quoted, "; ")
}

// Shorten returns one line of valid UTF-8. It cuts a long text in the middle, as the output of a command has the cause at its end.
func Shorten(text string) string {
	const gap = " ... "
	const kept = (maxErrorText - len(gap)) / 2
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > maxErrorText {
		text = text[:kept] + gap + text[len(text)-kept:]
	}
	return strings.ToValidUTF8(text, "")
}

package sharded_test

import (
	"errors"
	"flag"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

var completeReadsFlag = flag.Bool("complete-reads", false, "set Options.CompleteReads in all tests that do not choose it themselves")

func hasCompleteReads(t *testing.T) bool {
	return *completeReadsFlag || strings.HasPrefix(t.Name(), "TestWithCompleteReads/")
}

// The tests of handoffs and of adoption run again with Options.CompleteReads. The flag -complete-reads does that for all tests.
func TestWithCompleteReads(t *testing.T) {
	if *completeReadsFlag {
		t.Skip("with -complete-reads, the top-level runs of these tests already set CompleteReads, so this test would only repeat them")
	}
	for _, test := range []func(*testing.T){
		TestMembersComeAndGo,
		TestADisconnectedMemberIsReplaced,
		TestDeletedParentsAreReconciled,
		TestReadsOutsideOfAReconcileAreComplete,
		TestInformersHaveTheRequestedType,
		TestReadsWaitForIncompleteCachesOnly,
		TestListsFailOnceTheObjectIsLost,
		TestTransformsApplyToLiveListsAndDeletions,
		TestAnAdoptedChildComesToTheMemberOfItsParent,
		TestAnObjectLeavesAfterItsReconcileAndItsChildren,
		TestOneOfTwoParentsGetsTheChild,
	} {
		name := runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name()
		t.Run(strings.TrimPrefix(path.Ext(name), ".Test"), test)
	}
}

// A journal has lines in the order in which they were added. It is safe for concurrent use.
type journal struct {
	mu    sync.Mutex
	lines []string
}

// logged has the log of all members since the last world was created.
var logged journal

func (j *journal) add(line string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, line)
}

func (j *journal) reset() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = nil
}

// matching returns the lines that contain all of these texts.
func (j *journal) matching(texts ...string) (lines []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, line := range j.lines {
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(line, text) }) {
			lines = append(lines, line)
		}
	}
	return lines
}

func (j *journal) count(texts ...string) int { return len(j.matching(texts...)) }

// await waits until a line contains all of these texts.
func (j *journal) await(t *testing.T, texts ...string) {
	t.Helper()
	eventually(t, fmt.Sprintf("a line with %q", texts), func() error {
		if j.count(texts...) == 0 {
			return errors.New("there is none")
		}
		return nil
	})
}

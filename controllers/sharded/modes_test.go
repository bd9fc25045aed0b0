package sharded_test

import (
	"errors"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// The tests of handoffs, reads and adoption run again with NewManager, and with the builder of controller-runtime where they can.
func TestWithNewManager(t *testing.T) {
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
		TestControllersAreBuiltAtAnyTime,
		TestControllersStopAfterTheMemberHasLeft,
		TestAFinalizerFindsTheUsersOfOtherMembers,
		TestAnOperatorThatServesItsConversionWebhookRecovers,
		TestAMemberReportsTheObjectsThatItLoses,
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

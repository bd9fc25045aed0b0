package component

import (
	"math"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

const gigabyte = 1_000_000_000

func failing(err error) memlimit.Provider { return func() (uint64, error) { return 0, err } }

// setUp sets the environment, and starts the test without a limit.
func setUp(t *testing.T, container, own string) {
	t.Helper()
	t.Setenv(envContainerLimit, container)
	t.Setenv("GOMEMLIMIT", own)
	before := debug.SetMemoryLimit(math.MaxInt64)
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
}

func TestGoStaysBelowTheMemoryLimitOfTheContainer(t *testing.T) {
	const unchanged = math.MaxInt64
	for _, c := range []struct {
		name           string
		cgroup         memlimit.Provider
		container, own string
		want           int64
		wantErr        string
	}{
		{name: "a cgroup with a limit", cgroup: memlimit.Limit(gigabyte), want: 850_000_000},
		{name: "a large container", cgroup: memlimit.Limit(12 << 30), want: 11 << 30},
		{name: "a very large one", cgroup: memlimit.Limit(100 * gigabyte), want: 95 * gigabyte},
		{name: "GOMEMLIMIT wins", cgroup: memlimit.Limit(gigabyte), container: "1000000000", own: "2GiB", want: unchanged},
		{name: "a cgroup without a limit", cgroup: failing(memlimit.ErrNoLimit), want: unchanged},
		{name: "no cgroup", cgroup: failing(memlimit.ErrNoCgroup), want: unchanged},
		{name: "another system than Linux", cgroup: failing(memlimit.ErrCgroupsNotSupported), container: "0", want: unchanged},
		{name: "the variable counts without a cgroup", cgroup: failing(memlimit.ErrNoCgroup), container: "1000000000", want: 850_000_000},
		{name: "the cgroup is newer than the variable", cgroup: memlimit.Limit(2 * gigabyte), container: "1000000000", want: 1_700_000_000},
		{name: "an invalid variable", cgroup: memlimit.Limit(gigabyte), container: "1Gi", want: unchanged,
			wantErr: `environment variable CONTAINER_MEMORY_LIMIT: "1Gi": must be a number of bytes`},
	} {
		t.Run(c.name, func(t *testing.T) {
			setUp(t, c.container, c.own)
			gotErr := ""
			if err := limit(t.Context(), c.cgroup, time.Hour); err != nil {
				gotErr = err.Error()
			}
			if got := debug.SetMemoryLimit(-1); got != c.want || gotErr != c.wantErr {
				t.Errorf("got %d and error %q, want %d and %q", got, gotErr, c.want, c.wantErr)
			}
		})
	}
}

func TestTheLimitFollowsAResize(t *testing.T) {
	setUp(t, "", "")
	synctest.Test(t, func(t *testing.T) {
		var size atomic.Uint64
		size.Store(gigabyte)
		if err := limit(t.Context(), func() (uint64, error) { return size.Load(), nil }, refreshPeriod); err != nil {
			t.Fatal(err)
		}
		size.Store(2 * gigabyte)
		<-time.After(refreshPeriod) // virtual time
		synctest.Wait()
		if got := debug.SetMemoryLimit(-1); got != 1_700_000_000 {
			t.Errorf("got %d, want 85%% of the new limit", got)
		}
	})
}

func TestTheCgroupOfThisSystemCausesNoError(t *testing.T) {
	setUp(t, "", "")
	if err := LimitMemory(t.Context()); err != nil {
		t.Error(err)
	}
}

package chaos

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// When members join or leave, no object is written, and members list only the Virtual Nodes that move to them. The test counts
// writes in etcd and lists in the audit log.
func TestMembershipChangesWriteNoObjectsAndListOnlyMovedVirtualNodes(t *testing.T) {
	dir := t.TempDir()
	policy := filepath.Join(dir, "policy.yaml")
	log := filepath.Join(dir, "audit.log")
	if err := os.WriteFile(policy, []byte(`apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- level: Metadata
  verbs: [list]
  resources: [{group: parentchild.drover.sh}]
- level: None
`), 0o644); err != nil {
		t.Fatal(err)
	}
	// A long Lease: a member that loses it because the machine is slow would count as a crash.
	c := start(t, options{members: 3, coordinators: 1, handoff: lbv1alpha1.HandoffExclusive, lease: 20 * time.Second,
		apiServer: map[string][]string{"audit-policy-file": {policy}, "audit-log-path": {log}}})
	newUsers(c, 1).create(300)
	c.eventually("the Virtual Nodes are evenly assigned to three members", func(ctx context.Context) error { return c.settled(ctx, 3) })
	c.eventually("every Parent has its Child", c.complete)
	c.eventually("there are no more writes", func(context.Context) error {
		if quiet := c.store.quietFor(); quiet < 2*time.Second {
			return fmt.Errorf("no change for %s", quiet)
		}
		return nil
	})

	changes := []struct {
		what    string
		members int
		do      func()
	}{
		{"a member joins", 4, func() { c.members = append(c.members, c.newMember(3)) }},
		{"a member leaves", 3, func() { c.members[3].stop() }},
		{"a member dies", 2, func() { c.members[2].kill() }},
	}
	for _, change := range changes {
		before, err := c.slices(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		revision := c.store.revision()
		listed := len(listsOf(t, log))
		change.do()
		c.eventually(change.what, func(ctx context.Context) error { return c.settled(ctx, change.members) })
		after, err := c.slices(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		moved := 0
		for member, s := range after {
			moved += s.Owned.Minus(before[member].Owned).Len()
		}
		if n := c.store.writesSince(revision); n != 0 {
			t.Errorf("%s: %d writes of Parents and Children, want none", change.what, n)
		}
		count := map[string]int{}
		distinct := map[string]sets.Set[string]{}
		for _, l := range listsOf(t, log)[listed:] {
			if l.virtualNodes == nil {
				t.Errorf("%s: a member has listed all %s", change.what, l.resource)
			}
			count[l.resource] += len(l.virtualNodes)
			distinct[l.resource] = distinct[l.resource].Union(sets.New(l.virtualNodes...))
		}
		t.Logf("%s: %d Virtual Nodes moved, listed: %v", change.what, moved, count)
		if moved == 0 {
			t.Errorf("%s: no Virtual Node moved, so this tests nothing", change.what)
		}
		for _, resource := range []string{"parents", "children"} {
			if n := distinct[resource].Len(); n != moved {
				t.Errorf("%s: %s of %d Virtual Nodes were listed, and %d moved", change.what, resource, n, moved)
			}
			// A member lists a Virtual Node again if its watch is late for the version that the previous owner has reported.
			if again := count[resource] - distinct[resource].Len(); again > moved/10 {
				t.Errorf("%s: %s of %d Virtual Nodes were listed again, of %d that moved", change.what, resource, again, moved)
			}
		}
	}
}

// A listing is a list request of a member.
type listing struct {
	resource     string
	virtualNodes []string // of its selector
}

// listsOf reads the members' list requests from the audit log.
func listsOf(t *testing.T, log string) []listing {
	t.Helper()
	f, err := os.Open(log)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var found []listing
	in := bufio.NewScanner(f)
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		var e auditv1.Event
		if err := json.Unmarshal(in.Bytes(), &e); err != nil {
			t.Fatalf("audit log: %v: %s", err, in.Text())
		}
		request, err := url.Parse(e.RequestURI)
		if err != nil {
			t.Fatal(err)
		}
		if e.UserAgent != memberAgent || e.ResponseStatus.Code != http.StatusOK ||
			request.Query().Get("continue") != "" || !slices.Contains([]string{"parents", "children"}, e.ObjectRef.Resource) {
			continue
		}
		l := listing{resource: e.ObjectRef.Resource}
		if requirements, err := labels.ParseToRequirements(request.Query().Get("labelSelector")); err == nil {
			for _, r := range requirements {
				if r.Key() == sharding.LabelVirtualNode || r.Key() == sharding.LabelBucket {
					l.virtualNodes = r.ValuesUnsorted()
				}
			}
		}
		found = append(found, l)
	}
	if err := in.Err(); err != nil {
		t.Fatal(err)
	}
	return found
}

package chaos

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
)

// system is the namespace of the coordinator.
const system = "fleet-system"

// authorize creates the ServiceAccounts and roles of the manifests for coordinators and members, so that the test finds missing
// permissions.
func (c *cluster) authorize(root string) {
	c.t.Helper()
	create := func(obj client.Object) {
		if err := c.client.Create(c.t.Context(), obj); err != nil {
			c.t.Fatal(err)
		}
	}
	create(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: system}})
	for _, file := range []string{
		"manifests/chart/coordinator/service_account.yaml", "manifests/chart/coordinator/role.yaml", "manifests/chart/coordinator/object_role.yaml",
		"manifests/chart/coordinator/role_bindings.yaml", "manifests/chart/coordinator/member_role.yaml",
		"manifests/chart/coordinator-webhook/rights.yaml", "examples/parentchild/rbac/controller/role.yaml",
	} {
		for _, u := range c.manifest(filepath.Join(root, file)) {
			if u.GetKind() != "" { // a file may begin with a separator
				create(u)
			}
		}
	}
	const account = "controller"
	subjects := []rbacv1.Subject{{Kind: "ServiceAccount", Namespace: namespace, Name: account}}
	role := func(name string) rbacv1.RoleRef {
		return rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: name}
	}
	create(&corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: account}})
	create(&rbacv1.RoleBinding{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: account}, Subjects: subjects,
		RoleRef: role("drover-watchgroup-member")})
	create(&rbacv1.ClusterRoleBinding{ObjectMeta: metav1.ObjectMeta{Name: "parentchild-controller"}, Subjects: subjects,
		RoleRef: role("parentchild-controller")})
	create(&rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{Name: "drover-coordinator-parents",
			Labels: map[string]string{"loadbalance.k8s.io/aggregate-to-coordinator": "true"}},
		Rules: []rbacv1.PolicyRule{{APIGroups: []string{v1alpha1.GroupVersion.Group}, Resources: []string{"parents", "children"},
			Verbs: []string{"get", "list", "watch", "patch"}}},
	})
	c.eventually("kube-controller-manager has aggregated the coordinator's role", func(ctx context.Context) error {
		review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
			User:               "system:serviceaccount:" + system + ":drover-coordinator",
			ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "watch", Group: v1alpha1.GroupVersion.Group, Resource: "parents"},
		}}
		if err := c.client.Create(ctx, review); err != nil || review.Status.Allowed {
			return err
		}
		return errors.New("the coordinator cannot watch Parents")
	})
	for file, account := range map[*string][2]string{
		&c.coordinator: {system, "drover-coordinator"}, &c.controller: {namespace, account},
	} {
		var err error
		if *file, err = c.cp.KubeconfigForServiceAccount(c.t.Context(), account[0], account[1]); err != nil {
			c.t.Fatal(err)
		}
	}
}

// denial matches the message of the API server for a missing permission.
var denial = regexp.MustCompile(`cannot [a-z]+ resource \\?"`)

// A restart is the time in which an API server does not have the roles yet.
type restart struct{ begin, ready time.Time }

// started is how long after that requests may still be logged as rejected.
const started = 15 * time.Second

// denied returns the rejected requests for lack of a permission, except during the start of an API server.
func (c *cluster) denied(restarts []restart) []string {
	c.t.Helper()
	var found []string
	logs, _ := filepath.Glob(filepath.Join(c.group.LogDir(), "*.log"))
	for _, log := range logs {
		text, err := os.ReadFile(log)
		if err != nil {
			c.t.Fatal(err)
		}
		for _, line := range deniedLines(string(text), restarts) {
			found = append(found, filepath.Base(log)+": "+line)
		}
	}
	return found
}

// deniedLines returns the lines of a log that report a missing permission outside the restarts. klog indents the further lines of an entry
// with a tab, and only the entry's first line has the time.
func deniedLines(log string, restarts []restart) (lines []string) {
	var firstLine string
	for line := range strings.SplitSeq(log, "\n") {
		if !strings.HasPrefix(line, "\t") {
			firstLine = line
		}
		if denial.MatchString(line) && !duringRestart(firstLine, restarts) {
			lines = append(lines, line)
		}
	}
	return lines
}

func TestAllLinesOfALogEntryHaveItsTime(t *testing.T) {
	begin := time.Date(time.Now().Year(), time.June, 1, 12, 0, 0, 0, time.Local)
	const log = "E0601 12:00:01.000000 err=<\n\tcannot list resource \"during\"\n >\n" +
		"E0601 12:05:00.000000 err=<\n\tcannot list resource \"after\"\n >\n"
	got := deniedLines(log, []restart{{begin: begin, ready: begin.Add(time.Second)}})
	if len(got) != 1 || !strings.Contains(got[0], "after") {
		t.Errorf("got %q, want only the denial after the restart", got)
	}
}

func duringRestart(line string, restarts []restart) bool {
	if len(line) < 21 {
		return false
	}
	// klog's header: a letter, month and day, and the time.
	at, err := time.ParseInLocation("20060102 15:04:05.000000", time.Now().Format("2006")+line[1:21], time.Local)
	if err != nil {
		return false
	}
	for _, r := range restarts {
		if at.After(r.begin) && at.Before(r.ready.Add(started)) {
			return true
		}
	}
	return false
}

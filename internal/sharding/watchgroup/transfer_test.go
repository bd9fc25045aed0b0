package watchgroup

import (
	"fmt"
	"slices"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// editor returns the client of a user who may patch Parents, and has these further rights in the group's namespace.
func (e *everything) editor(name string, rules ...rbacv1.PolicyRule) client.Client {
	e.t.Helper()
	named := metav1.ObjectMeta{Namespace: e.namespace, Name: name}
	rules = append(rules, rbacv1.PolicyRule{APIGroups: []string{"example.com"}, Resources: []string{"parents"}, Verbs: []string{"patch"}})
	install(e.t, e.c, &rbacv1.Role{ObjectMeta: named, Rules: rules}, &rbacv1.RoleBinding{ObjectMeta: named,
		Subjects: []rbacv1.Subject{{Kind: "User", APIGroup: rbacv1.GroupName, Name: name}},
		RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: name}})
	config := rest.CopyConfig(apiServer)
	config.Impersonate = rest.ImpersonationConfig{UserName: name, Groups: []string{"system:authenticated"}}
	c, err := client.New(config, client.Options{Scheme: testScheme()})
	if err != nil {
		e.t.Fatal(err)
	}
	return c
}

func TestOnlyAMemberCarriesOutARequestedTransfer(t *testing.T) {
	e := deploy(t, all, nil).guarded()
	user := e.editor("user")
	member := e.editor("member", rbacv1.PolicyRule{APIGroups: []string{lbv1alpha1.GroupName}, Resources: []string{"virtualnodeslices/status"},
		Verbs: []string{"update"}})
	o := e.create(e.object(parentKind, "p", optIn))
	e.create(e.object(childKind, "before", nil, o))
	from := read(o)
	to := another(o)
	// request is JSON.
	write := func(c client.Client, request string, l labels, opts ...client.PatchOption) error {
		patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%s},"labels":{%q:%q,%q:%q}}}`, sharding.AnnotationTransferTo, request,
			sharding.LabelVirtualNode, l.virtualNode, sharding.LabelBucket, l.bucket)
		return c.Patch(t.Context(), o.DeepCopy(), client.RawPatch(types.MergePatchType, patch), opts...)
	}
	for _, c := range []client.Client{user, member} {
		eventually(t, "the role applies", func() string {
			if err := write(c, "null", from); err != nil {
				return err.Error()
			}
			return ""
		})
	}
	valid := fmt.Sprintf(`"%s/group/%s"`, e.namespace, to.virtualNode)
	for name, tc := range map[string]struct {
		writer        client.Client
		before, after string
	}{
		"no request":                   {member, "null", "null"},
		"a request in the same write":  {member, "null", valid},
		"another Virtual Node":         {member, fmt.Sprintf(`"%s/group/%s0"`, e.namespace, to.virtualNode), valid},
		"a group of another namespace": {member, fmt.Sprintf(`"default/group/%s"`, to.virtualNode), "null"},
		"a request of another form":    {member, `"7"`, "null"},
		"a user who is no member":      {user, valid, valid},
	} {
		if err := write(e.c, tc.before, from); err != nil {
			t.Fatal(err)
		}
		if err := write(tc.writer, tc.after, to, client.DryRunAll); !apierrors.IsForbidden(err) {
			t.Errorf("%s: the change of the labels ended with %v, want Forbidden", name, err)
		}
	}
	if err := write(member, valid, from); err != nil {
		t.Fatal(err)
	}
	if err := write(member, valid, to); err != nil {
		t.Fatalf("the transfer ended with %v", err)
	}
	if got := read(e.create(e.object(childKind, "after", nil, o))); got != to {
		t.Errorf("a new child has the labels %v, want the new ones of its parent, %v", got, to)
	}
}

func TestAResourceThatAnotherGroupLabelsIsNotTransferable(t *testing.T) {
	e := deploy(t, all, nil)
	want := func(resources ...string) {
		t.Helper()
		eventually(t, fmt.Sprint("transferable: ", resources), func() string {
			if got := e.status().TransferableResources; !slices.Equal(got, resources) {
				return fmt.Sprint(got)
			}
			return ""
		})
	}
	want("parents.example.com", "children.example.com")
	other := &lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: e.namespace, Name: "other"},
		Spec: lbv1alpha1.WatchGroupSpec{Resources: []lbv1alpha1.Resource{{Group: "example.com", Resource: "children"}}}}
	if err := e.c.Create(t.Context(), other); err != nil {
		t.Fatal(err)
	}
	want("parents.example.com")
	if err := e.c.Delete(t.Context(), other); err != nil {
		t.Fatal(err)
	}
	want("parents.example.com", "children.example.com")
}

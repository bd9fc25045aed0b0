package shares

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/kueue/messages"
)

const firstManifest = `{"spec":{"resourceGroups":"first"}}`

// loweredQueue has the numbers 32/8, and a record of 64/16.
func loweredQueue() client.Object {
	cq := queue("a", 64, in("all"), lends(16)).Object
	cq.GetAnnotations()[corev1.LastAppliedConfigAnnotation] = firstManifest
	return Lower(cq, map[Cell]Quota{gpus: {Nominal: 32, Lending: new(int64(8))}})
}

func TestWrittenReturnsWhatTheAdministratorWroteLast(t *testing.T) {
	applied := func(manifest string) func(client.Object) {
		return func(o client.Object) { o.GetAnnotations()[corev1.LastAppliedConfigAnnotation] = manifest }
	}
	managed := func(operation metav1.ManagedFieldsOperationType, fields string) func(client.Object) {
		return func(o client.Object) {
			o.SetManagedFields([]metav1.ManagedFieldsEntry{{Operation: operation, FieldsV1: metav1.NewFieldsV1(fields)}})
		}
	}
	const ownsGroups = `"f:spec":{"f:resourceGroups":{}}`
	const ownsRecord = `"f:metadata":{"f:annotations":{"f:` + messages.AnnotationWrittenQuota + `":{}}}`
	for name, test := range map[string]struct {
		change func(client.Object)
		want   string
	}{
		"no change":                            {func(client.Object) {}, "64/16"},
		"an edit of the quota":                 {func(o client.Object) { quotaIn(o).NominalQuota = *count(48) }, "48/16"},
		"an edit below the written limit":      {func(o client.Object) { quotaIn(o).NominalQuota = *count(10) }, "10/10"},
		"an edit of the limit":                 {func(o client.Object) { quotaIn(o).LendingLimit = count(4) }, "64/4"},
		"a removed limit":                      {func(o client.Object) { quotaIn(o).LendingLimit = nil }, "64"},
		"another flavor":                       {func(o client.Object) { GroupsOf(o)[0].Flavors[0].Name = "a100" }, "32/8"},
		"a manifest with the lowered numbers":  {applied(`{"spec":{"resourceGroups":"second"}}`), "32/8"},
		"a manifest without quotas":            {applied(`{"spec":{"stopPolicy":"Hold"}}`), "64/16"},
		"an exported manifest":                 {applied(`{"metadata":{"annotations":{"` + messages.AnnotationWrittenQuota + `":""}},"spec":{"resourceGroups":[]}}`), "64/16"},
		"a server-side apply":                  {managed(metav1.ManagedFieldsOperationApply, "{"+ownsGroups+"}"), "32/8"},
		"a server-side apply without quotas":   {managed(metav1.ManagedFieldsOperationApply, `{"f:spec":{"f:stopPolicy":{}}}`), "64/16"},
		"a server-side apply of an export":     {managed(metav1.ManagedFieldsOperationApply, "{"+ownsRecord+","+ownsGroups+"}"), "64/16"},
		"the write that has lowered the quota": {managed(metav1.ManagedFieldsOperationUpdate, "{"+ownsGroups+"}"), "64/16"},
	} {
		t.Run(name, func(t *testing.T) {
			object := loweredQueue()
			test.change(object)
			before := object.DeepCopyObject()
			written, err := Written(object)
			if got := numbers(written); err != nil || got != test.want {
				t.Errorf("got %s and error %v, want %s", got, err, test.want)
			}
			if record, has := written.GetAnnotations()[messages.AnnotationWrittenQuota]; has {
				t.Errorf("the result has the record %s", record)
			}
			if diff := cmp.Diff(before, object); diff != "" {
				t.Errorf("the argument has changed:\n%s", diff)
			}
		})
	}
}

func TestARecordThatCannotBeReadIsAnError(t *testing.T) {
	for record, want := range map[string]string{
		"":                          "unexpected end",
		`{"version":1,"quotas":[{`:  "unexpected end",
		`{}`:                        "version: 0: must be 1",
		`{"version":2,"quotas":[]}`: "version: 2: must be 1",
		`{"version":1,"quotas":[{"nominalQuota":{"written":"many"}}]}`: "quantities must match",
	} {
		object := loweredQueue()
		object.GetAnnotations()[messages.AnnotationWrittenQuota] = record
		got, err := Written(object)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), messages.AnnotationWrittenQuota) {
			t.Errorf("%s: got error %v, want one with the annotation and %q", record, err, want)
		}
		if diff := cmp.Diff(object, got); diff != "" {
			t.Errorf("%s: the result differs from the object:\n%s", record, diff)
		}
	}
}

func TestVersion1IsReadAndWritten(t *testing.T) {
	text, err := os.ReadFile("testdata/version-1.yaml")
	if err != nil {
		t.Fatal(err)
	}
	stored := &kueue.ClusterQueue{}
	if err := yaml.UnmarshalStrict(text, stored); err != nil {
		t.Fatal(err)
	}
	written, err := Written(stored)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"nominalQuota of nvidia.com/gpu in flavor h100 from 32 to 64",
		"lendingLimit of nvidia.com/gpu in flavor h100 from 8 to 16",
		"nominalQuota of memory in flavor h100 from 2Ti to 4Ti",
	}
	if diff := cmp.Diff(want, Changes(stored, written)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	memory := Cell{Flavor: "h100", Resource: corev1.ResourceMemory}
	again := Lower(written, map[Cell]Quota{
		gpus:   {Nominal: 32, Lending: new(int64(8))},
		memory: {Nominal: memory.amount(GroupsOf(stored)[0].Flavors[0].Resources[1].NominalQuota)},
	})
	if diff := cmp.Diff(stored.Annotations, again.GetAnnotations()); diff != "" {
		t.Errorf("another form of the record needs a new version (-stored +got):\n%s", diff)
	}
}

func TestLowerRaisesNothing(t *testing.T) {
	written := queue("a", 64, in("all"), lends(16)).Object
	if diff := cmp.Diff(written, Lower(written, map[Cell]Quota{gpus: {Nominal: 65, Lending: new(int64(16))}})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestOnlyTrueOptsIn(t *testing.T) {
	for value, want := range map[string]struct{ follows, fails bool }{"true": {follows: true}, "false": {}, "yes": {fails: true}, "": {fails: true}} {
		follows, err := Follows(&kueue.Cohort{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{AnnotationFollows: value}}})
		if follows != want.follows || (err != nil) != want.fails {
			t.Errorf("%q: got %t and error %v, want %+v", value, follows, err, want)
		}
	}
}

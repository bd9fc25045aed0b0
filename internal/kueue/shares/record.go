package shares

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/messages"
)

// AnnotationFollows is set to true by users, on a ClusterQueue or a Cohort. While a number is lowered, messages.AnnotationWrittenQuota has a record.
const AnnotationFollows = "fleet.lucy.sh/quota-follows-stock"

const recordVersion = 1

// record has the administrator's numbers that are not in the spec at the moment.
type record struct {
	Version int     `json:"version"`
	Quotas  []entry `json:"quotas"`
	// Applied is a hash of the manifest that kubectl had last applied when the record was written.
	Applied string `json:"applied,omitempty"`
}

type entry struct {
	Cell
	Nominal *number `json:"nominalQuota,omitempty"`
	Lending *number `json:"lendingLimit,omitempty"`
}

// number is a field of the spec. If the field has another value than Lowered, the administrator has written that since.
type number struct {
	Written resource.Quantity `json:"written"`
	Lowered resource.Quantity `json:"lowered"`
}

// Follows reports whether an object has opted in.
func Follows(object client.Object) (bool, error) {
	value, set := object.GetAnnotations()[AnnotationFollows]
	if set && value != "true" && value != "false" {
		return false, fmt.Errorf("annotation %s: %q: must be true or false", AnnotationFollows, value)
	}
	return value == "true", nil
}

// Concerned reports whether an object has one of the annotations.
func Concerned(object client.Object) bool {
	_, follows := object.GetAnnotations()[AnnotationFollows]
	_, lowered := object.GetAnnotations()[messages.AnnotationWrittenQuota]
	return follows || lowered
}

// GroupsOf returns the resource groups of a ClusterQueue or a Cohort.
func GroupsOf(object client.Object) []kueue.ResourceGroup {
	if cohort, is := object.(*kueue.Cohort); is {
		return cohort.Spec.ResourceGroups
	}
	return object.(*kueue.ClusterQueue).Spec.ResourceGroups
}

// eachQuota calls visit with the quotas of the object itself.
func eachQuota(object client.Object, visit func(Cell, *kueue.ResourceQuota)) {
	for _, group := range GroupsOf(object) {
		for _, flavor := range group.Flavors {
			for i := range flavor.Resources {
				visit(Cell{Flavor: string(flavor.Name), Resource: flavor.Resources[i].Name}, &flavor.Resources[i])
			}
		}
	}
}

// Written returns a copy of a ClusterQueue or a Cohort with the administrator's numbers, and without the record.
func Written[T client.Object](object T) (T, error) {
	out := object.DeepCopyObject().(T)
	text, lowered := object.GetAnnotations()[messages.AnnotationWrittenQuota]
	if !lowered {
		return out, nil
	}
	var r record
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return out, fmt.Errorf("annotation %s: %q: %w", messages.AnnotationWrittenQuota, text, err)
	}
	if r.Version != recordVersion {
		return out, fmt.Errorf("annotation %s: version: %d: must be %d", messages.AnnotationWrittenQuota, r.Version, recordVersion)
	}
	delete(out.GetAnnotations(), messages.AnnotationWrittenQuota)
	if r.reapplied(object) {
		return out, nil
	}
	eachQuota(out, func(cell Cell, quota *kueue.ResourceQuota) {
		if i := slices.IndexFunc(r.Quotas, func(e entry) bool { return e.Cell == cell }); i >= 0 {
			r.Quotas[i].Nominal.restore(&quota.NominalQuota)
			r.Quotas[i].Lending.restore(quota.LendingLimit)
			limitLending(out, quota)
		}
	})
	return out, nil
}

func (n *number) restore(field *resource.Quantity) {
	if n != nil && field != nil && field.Cmp(n.Lowered) == 0 {
		*field = n.Written
	}
}

// limitLending keeps a ClusterQueue valid. A Cohort also lends the quota of its members, so its limit may be above its own quota.
func limitLending(object client.Object, quota *kueue.ResourceQuota) {
	_, isQueue := object.(*kueue.ClusterQueue)
	if isQueue && quota.LendingLimit != nil && quota.LendingLimit.Cmp(quota.NominalQuota) > 0 {
		quota.LendingLimit = new(quota.NominalQuota.DeepCopy())
	}
}

// reapplied reports whether a manifest was applied since the record was written. Then all numbers are the administrator's, also those that
// equal the lowered ones. A manifest that has the record itself was exported from a cluster, and does not count. Nor does one without quotas.
//
// The manager's cache drops the fields that show this.
func (r *record) reapplied(object client.Object) bool {
	manifest := object.GetAnnotations()[corev1.LastAppliedConfigAnnotation]
	if strings.Contains(manifest, `"resourceGroups"`) && hashOf(manifest) != r.Applied && !strings.Contains(manifest, messages.AnnotationWrittenQuota) {
		return true
	}
	// The resource groups are one field, and each write of Drover takes it from all other managers.
	return slices.ContainsFunc(object.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool {
		owns := func(field string) bool {
			return e.FieldsV1 != nil && bytes.Contains(e.FieldsV1.GetRawBytes(), []byte(`"f:`+field+`"`))
		}
		return e.Operation == metav1.ManagedFieldsOperationApply && owns("resourceGroups") && !owns(messages.AnnotationWrittenQuota)
	})
}

func hashOf(manifest string) string {
	if manifest == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(manifest))
	return hex.EncodeToString(sum[:8])
}

// Lower returns a copy of a result of Written with lower quotas, and with the record of what they were. It raises no number.
func Lower(written client.Object, quotas map[Cell]Quota) client.Object {
	out := written.DeepCopyObject().(client.Object)
	r := record{Version: recordVersion, Applied: hashOf(written.GetAnnotations()[corev1.LastAppliedConfigAnnotation])}
	eachQuota(out, func(cell Cell, quota *kueue.ResourceQuota) {
		to, listed := quotas[cell]
		if !listed {
			return
		}
		e := entry{Cell: cell, Nominal: lower(&quota.NominalQuota, cell.quantity(to.Nominal))}
		if quota.LendingLimit != nil && to.Lending != nil {
			e.Lending = lower(quota.LendingLimit, cell.quantity(*to.Lending))
		}
		if e.Nominal != nil || e.Lending != nil {
			r.Quotas = append(r.Quotas, e)
		}
	})
	if len(r.Quotas) > 0 {
		text, _ := json.Marshal(r) // it has no value that can fail
		out.SetAnnotations(labels.Merge(out.GetAnnotations(), labels.Set{messages.AnnotationWrittenQuota: string(text)}))
	}
	return out
}

func lower(field *resource.Quantity, to resource.Quantity) *number {
	if to.Cmp(*field) >= 0 {
		return nil
	}
	n := &number{Written: *field, Lowered: to}
	*field = to
	return n
}

// SameNumbers reports whether two versions of an object have the same quotas, and the same written ones.
func SameNumbers(a, b client.Object) bool {
	numbers := func(object client.Object) (r record, exists bool) {
		text, exists := object.GetAnnotations()[messages.AnnotationWrittenQuota]
		_ = json.Unmarshal([]byte(text), &r) // Written reports an error
		return r, exists
	}
	x, inA := numbers(a)
	y, inB := numbers(b)
	return sameGroups(a, b) && inA == inB && equality.Semantic.DeepEqual(x.Quotas, y.Quotas)
}

// Changes describes the numbers that differ between two versions of an object with the same resource groups.
func Changes(before, after client.Object) (changes []string) {
	old := map[Cell]*kueue.ResourceQuota{}
	eachQuota(before, func(cell Cell, quota *kueue.ResourceQuota) { old[cell] = quota })
	eachQuota(after, func(cell Cell, quota *kueue.ResourceQuota) {
		note := func(field string, from, to *resource.Quantity) {
			if to != nil && to.Cmp(*from) != 0 {
				changes = append(changes, fmt.Sprintf("%s of %s in flavor %s from %s to %s", field, cell.Resource, cell.Flavor, from, to))
			}
		}
		note("nominalQuota", &old[cell].NominalQuota, &quota.NominalQuota)
		note("lendingLimit", old[cell].LendingLimit, quota.LendingLimit)
	})
	return changes
}

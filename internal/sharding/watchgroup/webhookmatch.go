package watchgroup

import (
	"fmt"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/types"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// The API server evaluates a match condition before it calls the webhook. So an object that cannot take part never waits for a webhook
// that hangs. The condition has one alternative for each resource of each group.

const (
	matchConditionName = "may-take-part"
	// alternativeSeparator joins the alternatives of the condition's CEL expression.
	alternativeSeparator = " ||\n"
)

// matchConditions returns the condition that selects the objects that may take part in one of the groups.
func matchConditions(groups []lbv1alpha1.WatchGroup) []admissionregistrationv1.MatchCondition {
	// The webhook removes labels that were copied from another object. From Kubernetes 1.36 on, a policy has done that before.
	alternatives := []string{fmt.Sprintf("object.metadata.?labels[?%q].hasValue()", sharding.LabelVirtualNode)}
	for i := range groups {
		for _, res := range groups[i].Spec.WithDefaults().Resources {
			alternatives = append(alternatives, mayTakePart(&groups[i], res))
		}
	}
	slices.Sort(alternatives)
	expression := strings.Join(slices.Compact(alternatives), alternativeSeparator)
	return []admissionregistrationv1.MatchCondition{{Name: matchConditionName, Expression: expression}}
}

// mayPatch returns the condition that selects the resources that a ServiceAccount may patch. So a WatchGroup alone sends no object to the
// webhook: an administrator also has to grant the coordinator's ClusterRole. The policy in manifests/chart/coordinator-webhook requires
// exactly this expression.
func mayPatch(account types.NamespacedName) admissionregistrationv1.MatchCondition {
	return admissionregistrationv1.MatchCondition{Name: "coordinator-may-patch", Expression: fmt.Sprintf(
		`authorizer.serviceAccount(%q, %q).group(request.resource.group).resource(request.resource.resource).check("patch").allowed()`,
		account.Namespace, account.Name)}
}

// mayTakePart returns a CEL expression for the objects of a resource that may take part in a group.
func mayTakePart(group *lbv1alpha1.WatchGroup, res lbv1alpha1.Resource) string {
	terms := []string{fmt.Sprintf("request.resource.group == %q && request.resource.resource == %q", res.Group, res.Resource)}
	if len(group.Spec.Namespaces) > 0 {
		terms = append(terms, fmt.Sprintf("(!has(object.metadata.namespace) || object.metadata.namespace in %s)", celList(group.Spec.Namespaces)))
	}
	switch res.OptIn {
	case lbv1alpha1.OptInOwned:
		terms = append(terms, mayHaveOwnerIn(group))
	case lbv1alpha1.OptInAnnotated:
		annotations := celList([]string{sharding.AnnotationLoadBalanced, sharding.AnnotationHashKey})
		terms = append(terms, fmt.Sprintf("(%s.exists(a, object.metadata.?annotations[?a].hasValue()) || %s)", annotations, mayHaveOwnerIn(group)))
	}
	return "(" + strings.Join(terms, " && ") + ")"
}

// mayHaveOwnerIn returns a CEL expression for the objects whose controller owner has the API group of one of the group's resources. It
// cannot compare kinds, as a WatchGroup names only resources.
func mayHaveOwnerIn(group *lbv1alpha1.WatchGroup) string {
	var apiGroups []string
	for _, res := range group.Spec.Resources {
		apiGroups = append(apiGroups, res.Group)
	}
	return fmt.Sprintf(`object.metadata.?ownerReferences.orValue([]).exists(o, o.?controller.orValue(false) && `+
		`(o.apiVersion.contains("/") ? o.apiVersion.split("/")[0] : "") in %s)`, celList(apiGroups))
}

// celList returns a CEL list of the distinct values, sorted.
func celList(values []string) string {
	var quoted []string
	for _, value := range values {
		quoted = append(quoted, fmt.Sprintf("%q", value))
	}
	slices.Sort(quoted)
	return "[" + strings.Join(slices.Compact(quoted), ", ") + "]"
}

// sendsObjectsOf reports whether the match condition of a webhook was made for the present spec of a group's resource. A webhook without
// the condition gets all objects.
func sendsObjectsOf(hook *admissionregistrationv1.MutatingWebhook, group *lbv1alpha1.WatchGroup, res lbv1alpha1.Resource) bool {
	for _, condition := range hook.MatchConditions {
		if condition.Name == matchConditionName {
			return slices.Contains(strings.Split(condition.Expression, alternativeSeparator), mayTakePart(group, res))
		}
	}
	return true
}

package karpenter

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	// Karpenter sets these on an EC2NodeClass and on its NodeClaims. If an upgrade changes the hash, it updates both.
	annotationClassHash        = groupAWS + "/ec2nodeclass-hash"
	annotationClassHashVersion = annotationClassHash + "-version"
	// annotationSecurityGroups has the security groups with which a NodeClaim without a NodePool was launched.
	annotationSecurityGroups = "fleet.lucy.sh/security-groups"
)

// rechecking matches the message of the condition Ready for a moment after each change of a spec. Ready is Unknown then, only because
// Karpenter has not yet confirmed the conditions that were true.
var rechecking = regexp.MustCompile(`^(\w+=True(, )?)+$`)

// whyUnready returns why Karpenter launches no nodes with a node class or a NodePool; empty if it does.
func whyUnready(object *unstructured.Unstructured) string {
	if object.GetDeletionTimestamp() != nil {
		return fmt.Sprintf("%s %s is being deleted", object.GetKind(), object.GetName())
	}
	if c := condition(object, "Ready"); c.Status != "" && c.Status != metav1.ConditionTrue && !rechecking.MatchString(c.Message) {
		return fmt.Sprintf("%s %s is not Ready: %s", object.GetKind(), object.GetName(), c.Message)
	}
	return ""
}

// settled reports whether a node class is Ready, and its status is that of its current spec.
func settled(class *unstructured.Unstructured) bool {
	return whyUnready(class) == "" && !slices.ContainsFunc(items(class.Object, "status", "conditions"), func(c map[string]any) bool {
		generation, found := c["observedGeneration"].(int64)
		return found && generation < class.GetGeneration()
	})
}

// driftOnAWS returns how a NodeClaim without a NodePool differs from its EC2NodeClass. Karpenter checks that only for those of NodePools.
func driftOnAWS(claim, class *unstructured.Unstructured) string {
	has := claim.GetAnnotations()
	wants := class.GetAnnotations()
	image := text(claim.Object, "status", "imageID")
	switch groups := has[annotationSecurityGroups]; {
	case has[annotationClassHashVersion] == wants[annotationClassHashVersion] && has[annotationClassHash] != wants[annotationClassHash]:
		return "its node class has changed"
	case image != "" && !slices.Contains(ids(class, "amis"), image):
		return "its node class no longer has the image " + image
	case groups != "" && groups != strings.Join(ids(class, "securityGroups"), ","):
		return "its node class has other security groups than " + groups
	}
	return ""
}

// ids returns the sorted IDs in a list of a node class's status.
func ids(class *unstructured.Unstructured, field string) (out []string) {
	for _, item := range items(class.Object, "status", field) {
		out = append(out, text(item, "id"))
	}
	slices.Sort(out)
	return out
}

// digest returns a hash of what affects new nodes: the spec of a node class, and the images and security groups that its
// selectors find. Subnets, capacity reservations and the deprecation of an image do not count.
func digest(class *unstructured.Unstructured) string {
	spec, _, _ := unstructured.NestedMap(class.Object, "spec")
	maps.DeleteFunc(spec, func(field string, _ any) bool { return strings.HasSuffix(field, "SelectorTerms") })
	parts := []any{spec}
	for _, field := range []string{"amis", "images", "securityGroups"} {
		found, _, _ := unstructured.NestedSlice(class.Object, "status", field)
		for _, item := range found {
			if item, is := item.(map[string]any); is {
				delete(item, "deprecated")
			}
		}
		parts = append(parts, found)
	}
	data, _ := json.Marshal(parts) // cannot fail: it was decoded from JSON
	return fmt.Sprintf("%s-%.5x", class.GetName(), sha256.Sum256(data))
}

package adoption

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// objects returns all objects of a namespace, except events, and EndpointSlices, which depend on the Pods.
func (c *cluster) objects(namespace string) []unstructured.Unstructured {
	c.t.Helper()
	if c.served == nil {
		d, err := discovery.NewDiscoveryClientForConfig(c.plane.Config())
		if err != nil {
			c.t.Fatal(err)
		}
		if c.served, err = discovery.ServerPreferredNamespacedResources(d); err != nil {
			c.t.Fatal(err)
		}
	}
	var objects []unstructured.Unstructured
	for _, group := range discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list"}}, c.served) {
		for _, r := range group.APIResources {
			if r.Name == "events" || r.Name == "endpoints" || r.Name == "endpointslices" {
				continue
			}
			var list unstructured.UnstructuredList
			list.SetAPIVersion(group.GroupVersion)
			list.SetKind(r.Kind + "List")
			if err := c.client.List(c.t.Context(), &list, client.InNamespace(namespace)); err != nil {
				c.t.Fatal(err)
			}
			objects = append(objects, list.Items...)
		}
	}
	return objects
}

// versions returns the resourceVersion of each object of some namespaces.
func (c *cluster) versions(namespaces ...string) map[string]string {
	c.t.Helper()
	versions := map[string]string{}
	for _, namespace := range namespaces {
		for _, o := range c.objects(namespace) {
			versions[o.GetKind()+" "+namespace+"/"+o.GetName()] = o.GetResourceVersion()
		}
	}
	return versions
}

// A state has the objects by kind and name, without random values, so that it is the same for each run.
type state map[string][]any

// settle waits for the outcomes of the steps, and for the writes that follow, and returns the state of a namespace.
func (c *cluster) settle(namespace string, outcomes [][]string) state {
	c.t.Helper()
	for _, outcome := range outcomes {
		c.kubectl(append([]string{"wait", "--timeout=3m", "-n", namespace}, outcome...)...)
	}
	var last state
	c.eventually("nothing is written to "+namespace, func(context.Context) error {
		now := c.state(namespace)
		diff := cmp.Diff(last, now)
		last = now
		if diff != "" {
			return errors.New(diff)
		}
		return nil
	})
	return last
}

func (c *cluster) state(namespace string) state {
	c.t.Helper()
	state := state{}
	for _, o := range c.objects(namespace) {
		if o.GetGenerateName() != "" {
			o.SetName(o.GetGenerateName())
		}
		removeDroverLabels(&o)
		o.Object = normal(o.Object, namespace).(map[string]any)
		if o.GetKind() == "LeaderWorkerSet" {
			keepTrueConditions(o.Object)
		}
		key := o.GetKind() + " " + o.GetName()
		state[key] = append(state[key], o.Object)
	}
	for key, same := range state {
		slices.SortFunc(same, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) }) // maps are printed in order
		if strings.HasPrefix(key, "ControllerRevision ") {
			// LeaderWorkerSet creates a ControllerRevision before it applies the StatefulSet that refers to it. If it
			// is killed in between, it creates another one with the same content, and keeps both.
			state[key] = slices.CompactFunc(same, func(a, b any) bool { return cmp.Equal(a, b) })
		}
	}
	return state
}

// removeDroverLabels removes the two labels of an object itself. If the operator has copied them, as into a template, they stay there.
func removeDroverLabels(o *unstructured.Unstructured) {
	labels := o.GetLabels()
	delete(labels, sharding.LabelVirtualNode)
	delete(labels, sharding.LabelBucket)
	o.SetLabels(labels)
}

// keepTrueConditions removes the history from the conditions of a LeaderWorkerSet. Its controller appends a condition when it first
// sees it true, and later sets it to False. So whether there is a False one, and the order, depend on the intermediate states that
// a reconcile happened to see, also without sharding.
func keepTrueConditions(object map[string]any) {
	status, _ := object["status"].(map[string]any)
	conditions, _ := status["conditions"].([]any)
	current := map[string]any{}
	for _, c := range conditions {
		if c, ok := c.(map[string]any); ok && c["status"] != "False" {
			current[fmt.Sprint(c["type"])] = c
		}
	}
	if status != nil {
		status["conditions"] = current
	}
}

// random matches UIDs, times, IP addresses, names of volumes with tokens, names of KubeRay's head pods, hashes of names with their
// namespace, and the hashes of revisions, which depend on these.
var random = regexp.MustCompile(strings.Join([]string{
	`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`, `\d{4}-\d\d-\d\dT[\d:.]+Z`, `\d+\.\d+\.\d+\.\d+`, `kube-api-access-[a-z0-9]{5}`,
	`-head-[a-z0-9]{5}$`, `[0-9a-f]{40,}`, `\b[2456789bcdfghjklmnpqrstvwxz]{6,10}(-\d+)?\b`,
}, "|"))

// normal returns a JSON value without values that differ between runs.
func normal(value any, namespace string) any {
	switch v := value.(type) {
	case map[string]any:
		out := map[string]any{}
		for key, value := range v {
			switch key {
			case "managedFields", "resourceVersion", "generation", "observedGeneration", "revision":
			case "ray.io/worker-group-replica-index": // a scale-down deletes any of the workers
			default:
				out[key] = normal(value, namespace)
			}
			if labels, ok := out[key].(map[string]any); ok && key == "labels" && len(labels) == 0 {
				delete(out, key)
			}
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = normal(v[i], namespace)
		}
		return out
	case string:
		return strings.ReplaceAll(random.ReplaceAllString(v, "random"), namespace, "namespace")
	default:
		return v
	}
}

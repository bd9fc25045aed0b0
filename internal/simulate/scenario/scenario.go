// Package scenario turns Kubernetes manifests, or the output of kubectl get, into a scenario file for the simulator. In that scenario all
// workloads start in an empty cluster.
//
// Each object is built anew from the fields that matter for scheduling, so the file never has environment values, arguments or Secrets.
// The package does no I/O, and leaves validation to the simulator. Start reading at Convert.
package scenario

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/terminal"
)

const (
	clusterID = "main"
	until     = "2h"
	// nodeBehaviour is the only entry of the field nodes.
	nodeBehaviour = `{"offering": "", "launch": "40s", "register": "20s"}`
	// maxPods is what Kubernetes supports in one cluster.
	maxPods = 150_000
)

// File is a scenario.
type File struct {
	// Remarks say what was read, assumed and left out.
	Remarks []string
	// Unresolved are those of the remarks that are about references to missing objects on which the price depends.
	Unresolved []string
	// origins has the position, kind and name of an input object, by the path of the field that was made from it.
	origins map[string]string

	offerings []configv1alpha1.Offering
	// sections have the fields that follow them in the file. The events come last, so that a user can append more.
	sections []fields
}

// fields are a part of the file. The types of the simulator cannot be used here, as it depends on clients.
type fields = map[string]any

type converter struct {
	*Objects
	limitRanges    []*corev1.LimitRange
	autoscalers    []*autoscalingv2.HorizontalPodAutoscaler
	defaultClasses struct{ priority, storage string }
	// kept are the objects of the simulated cluster.
	kept      map[key]fields
	scheduler string
	// customPods counts the pods of the custom resources so far.
	customPods int64
	// tooManyPods is the error for the first pod set that exceeds maxPods by itself.
	tooManyPods error
	// unresolved are for File.Unresolved.
	unresolved remarks
}

// Convert returns the scenario for the objects.
func Convert(in *Objects, prices Prices) (*File, error) {
	c := &converter{Objects: in, limitRanges: all[*corev1.LimitRange](in), kept: map[key]fields{}, scheduler: "stock", unresolved: remarks{}}
	c.autoscalers = all[*autoscalingv2.HorizontalPodAutoscaler](in)
	c.defaultClasses.priority = defaultPriorityClass(in)
	c.defaultClasses.storage = defaultStorageClass(in)
	c.remarks.addCounts("Other kinds are ignored", in.others)
	c.remarks.addCounts("Warning: custom resources may have pods that are not in the input", in.custom)
	c.remarkOnKueue()
	workloads := c.workloads()
	if c.tooManyPods != nil {
		return nil, c.tooManyPods
	}
	c.findScaleTargets()
	maps.Copy(c.remarks, c.unresolved)
	if len(workloads) == 0 {
		errs := []error{in.missingWorkload()}
		for _, remark := range c.remarks.lines() {
			errs = append(errs, errors.New(remark))
		}
		return nil, errors.Join(errs...)
	}
	pods := 0
	for _, w := range workloads {
		pods += int(w.Replicas)
		if pods > maxPods {
			return nil, fmt.Errorf("%s: with its %d replicas, the cluster has more than %d pods", c.origin(w.source), w.Replicas, maxPods)
		}
		c.provideVolumes(w)
	}
	if pods == 0 {
		c.remarks.add("No workload has replicas, and DaemonSets alone get no node")
	}
	c.keepOthers()
	f := &File{origins: map[string]string{}, Remarks: []string{"Workloads: " + decoding.DescribeCounts(kindsOf(workloads)) + "."}}
	karpenter := c.nodePools(prices, workloads, f.origins)
	if karpenter != nil {
		f.sections = append(f.sections, fields{"karpenter": karpenter})
		f.Remarks = append(f.Remarks, "NodePools: "+strings.Join(c.nodePoolNames(), ", ")+". No other node is launched.")
	}
	if karpenter == nil && prices.Cloud == "" {
		c.remarkOnOfferings(prices.Offerings)
	}
	if karpenter == nil || prices.Cloud == "" { // otherwise the simulator takes the table of EC2, which has more instance types
		f.offerings = c.offerings(prices, workloads)
		f.Remarks = append(f.Remarks, "Prices: "+prices.Title+".")
	}
	f.sections = append(f.sections, c.clusterAndEvents(workloads, f.origins))
	maps.Copy(c.remarks, c.unresolved)
	f.Remarks = append(f.Remarks, c.remarks.lines()...)
	f.Unresolved = c.unresolved.lines()
	for i, remark := range f.Remarks {
		// A line break in a name would end the comment in the file.
		f.Remarks[i] = strings.Join(strings.FieldsFunc(remark, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
	}
	return f, nil
}

// kindsOf counts the owners of the workloads. An owner whose pods differ has several.
func kindsOf(workloads []*workload) map[string]int {
	kinds := map[string]int{}
	seen := map[key]bool{}
	for _, w := range workloads {
		if !seen[w.owner] {
			kinds[w.owner.kind]++
		}
		seen[w.owner] = true
	}
	return kinds
}

func (c *converter) origin(k key) string {
	return cmp.Or(c.positions[k], "assumed") + ": " + k.String()
}

// keep adds an object to the simulated cluster.
func (c *converter) keep(apiVersion string, k key, content fields) {
	c.kept[k] = fields{"apiVersion": apiVersion, "kind": k.kind, "metadata": metav1.ObjectMeta{Namespace: k.namespace, Name: k.name}}
	maps.Copy(c.kept[k], content)
}

func (c *converter) clusterAndEvents(workloads []*workload, origins map[string]string) fields {
	var events, objects []fields
	for _, w := range workloads {
		if w.Kind == kindDaemonSet {
			c.keep("apps/v1", key{kind: kindDaemonSet, namespace: w.Namespace, name: w.Name}, fields{"spec": fields{"template": w.Template}})
			continue
		}
		origins[fmt.Sprintf("events[%d].create", len(events))] = c.origin(w.source)
		events = append(events, fields{"at": cmp.Or(w.start, "0s"), "cluster": clusterID, "create": w})
	}
	for i, k := range sortedKeys(c.kept) {
		origins[fmt.Sprintf("clusters[0].objects[%d]", i)] = c.origin(k)
		objects = append(objects, c.kept[k])
	}
	cluster := fields{"id": clusterID, "scheduler": c.scheduler, "pods": fields{"start": "10s", "stop": "10s"}, "objects": objects}
	return fields{"clusters": []fields{cluster}, "events": events}
}

// JSON returns the scenario for the simulator.
func (f *File) JSON() ([]byte, error) {
	all := fields{"until": until, "nodes": []json.RawMessage{[]byte(nodeBehaviour)}, "offerings": f.offerings}
	for _, section := range f.sections {
		maps.Copy(all, section)
	}
	return json.Marshal(all)
}

// YAML returns the same scenario for a user, with the remarks as comments, and one line for each offering.
func (f *File) YAML() ([]byte, error) {
	var out bytes.Buffer
	for _, remark := range f.Remarks {
		fmt.Fprintln(&out, "#", remark)
	}
	fmt.Fprintf(&out, "until: %s\nnodes:\n- %s\n", until, nodeBehaviour)
	if len(f.offerings) > 0 {
		fmt.Fprintln(&out, "offerings:")
	}
	for _, o := range f.offerings {
		line, err := json.Marshal(o)
		if err != nil {
			return nil, fmt.Errorf("writing offering %s: %w", o.Name, err)
		}
		fmt.Fprintf(&out, "- %s\n", terminal.JSON(line))
	}
	for _, section := range f.sections {
		text, err := terminal.MarshalYAML(section)
		if err != nil {
			return nil, fmt.Errorf("writing the scenario: %w", err)
		}
		out.Write(text)
	}
	return out.Bytes(), nil
}

// Explain rewrites the simulator's errors about the file, so that they name the objects of the input.
func (f *File) Explain(err error) error {
	list, is := errors.AsType[utilerrors.Aggregate](err)
	if !is {
		return err
	}
	errs := slices.Clone(list.Errors())
	for i, e := range errs {
		message := e.Error()
		for path, origin := range f.origins {
			if rest, has := strings.CutPrefix(message, path); has {
				errs[i] = fmt.Errorf("%s: %s", origin, withoutObject(strings.TrimLeft(rest, ".: "), origin))
			}
		}
	}
	return errors.Join(errs...)
}

// withoutObject removes the kind and name from the start of a message about a whole object, if its origin ends with them already.
func withoutObject(message, origin string) string {
	object, detail, found := strings.Cut(strings.TrimPrefix(message, "Invalid value: "), ": ")
	if found && strings.HasSuffix(origin, ": "+object) {
		return detail
	}
	return message
}

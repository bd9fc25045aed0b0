package commandprovider

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/providers/commandprovider/ledger"
)

// This file has what commands get and print. Users' scripts depend on it: see docs/own-machines.md.

// exitNoStock is EX_TEMPFAIL of sysexits.h.
const exitNoStock = 75

// input is the standard input of launch and terminate.
type input struct {
	ID          string            `json:"id"`
	Cluster     string            `json:"cluster"`
	Offering    string            `json:"offering"`
	Domain      string            `json:"domain"`
	Template    string            `json:"template"`
	Group       string            `json:"group"`
	NodeName    string            `json:"nodeName"`
	Labels      labels.Set        `json:"labels"`
	Taints      []corev1.Taint    `json:"taints"`
	Allocatable map[string]string `json:"allocatable"`
}

// valuesOf returns the environment and the standard input for a job.
func valuesOf(job ledger.Job, lateLabels []string) (env []string, stdin []byte, err error) {
	in := input{ID: job.ID, Cluster: job.Cluster, Offering: job.Offering, Domain: job.Domain, Template: job.Template, Group: job.Group,
		NodeName: job.NodeName, Labels: labels.Merge(labels.Set{fleetv1alpha1.LabelProvisioned: job.ID}, job.Labels),
		Taints: append([]corev1.Taint{}, job.Taints...), Allocatable: job.Allocatable.Strings()}
	stdin, err = json.Marshal(in)

	maps.DeleteFunc(in.Labels, func(key, _ string) bool { return slices.Contains(lateLabels, key) })
	var taints []string
	for _, t := range job.Taints {
		taints = append(taints, t.ToString())
	}
	return []string{
		"DROVER_ID=" + job.ID,
		"DROVER_CLUSTER=" + job.Cluster,
		"DROVER_OFFERING=" + job.Offering,
		"DROVER_DOMAIN=" + job.Domain,
		"DROVER_TEMPLATE=" + job.Template,
		"DROVER_GROUP=" + job.Group,
		"DROVER_NODE_NAME=" + job.NodeName,
		"DROVER_LABELS=" + in.Labels.String(),
		"DROVER_TAINTS=" + strings.Join(taints, ","),
		fmt.Sprint("DROVER_MILLICPU=", job.Allocatable[corev1.ResourceCPU]),
		fmt.Sprint("DROVER_MEMORY=", job.Allocatable[corev1.ResourceMemory]),
		fmt.Sprint("DROVER_PODS=", job.Allocatable[corev1.ResourcePods]),
	}, append(stdin, '\n'), err
}

// Limits of the list command's output. A cluster has up to 5,000 nodes, and a line has about 100 bytes.
const (
	maxListSize     = 16 << 20
	maxListMachines = 50_000
	maxListLine     = 4096
)

// listOutput collects the output of the list command, up to maxListSize.
type listOutput struct {
	text strings.Builder
	// exceeded kills the command.
	exceeded func(error)
}

// Write implements io.Writer.
func (o *listOutput) Write(p []byte) (int, error) {
	if o.text.Len()+len(p) > maxListSize {
		err := fmt.Errorf("it prints more than the limit of %d MiB", maxListSize>>20)
		o.exceeded(err)
		return 0, err
	}
	return o.text.Write(p)
}

// parseList reads the output of the list command. One invalid line makes it fail, as that line may stand for any machine.
func parseList(output, cluster string, offerings []provider.Offering) (map[string]provider.Instance, error) {
	listed := map[string]provider.Instance{}
	number := 0
	for line := range strings.SplitSeq(strings.TrimPrefix(output, "\ufeff"), "\n") {
		number++
		if len(line) > maxListLine {
			return nil, fmt.Errorf("line %d, %.200q: %d bytes: must have at most %d", number, line, len(line), maxListLine)
		}
		fields := strings.Fields(strings.ToValidUTF8(line, "?"))
		if len(fields) == 0 {
			continue
		}
		if len(listed) == maxListMachines {
			return nil, fmt.Errorf("line %d: the list must have at most %d machines", number, maxListMachines)
		}
		instance, err := parseLine(fields)
		if _, twice := listed[instance.ID]; twice && err == nil {
			err = fmt.Errorf("ID %q: an earlier line has it, too", instance.ID)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d, %.200q: %w", number, line, err)
		}
		instance.Cluster = cluster
		complete(&instance.Request, offerings)
		listed[instance.ID] = instance
	}
	return listed, nil
}

func parseLine(fields []string) (m provider.Instance, err error) {
	if len(fields) < 3 || len(fields) > 5 {
		return m, fmt.Errorf("%d fields: must be ID OFFERING DOMAIN [NODE [PROVIDER_ID]]", len(fields))
	}
	m.ID = fields[0]
	m.Offering = fields[1]
	m.Domain = fields[2]
	m.NodeName = m.ID
	if len(fields) > 3 {
		m.NodeName = fields[3]
	}
	m.ProviderID = "command://" + m.NodeName // a host keeps it, as that of a Node cannot change
	if len(fields) > 4 {
		m.ProviderID = fields[4]
	}
	if len(validation.IsDNS1123Label(m.ID)) > 0 {
		return m, fmt.Errorf("ID %.80q: must be the DROVER_ID of a launch", m.ID)
	}
	if len(validation.IsDNS1123Subdomain(m.NodeName)) > 0 {
		return m, fmt.Errorf("NODE %.80q: must be the name of a Node, in lower case", m.NodeName)
	}
	return m, nil
}

// complete adds what the offering says about a machine, for the case that its request is lost. The offering may have been removed.
func complete(r *provider.Request, offerings []provider.Offering) {
	for _, o := range offerings {
		for _, d := range o.Domains {
			if o.Name == r.Offering && d.Name == r.Domain {
				r.Labels = labels.Merge(o.Labels, d.Labels)
				r.Taints = o.Taints
				r.Allocatable = o.Allocatable
			}
		}
	}
}

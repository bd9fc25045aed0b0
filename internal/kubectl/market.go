package kubectl

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/limited"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

// market has the instance types and prices from which NodePools choose.
type market struct {
	// title says where the prices are from.
	title    string
	ec2      *ec2.Market
	settings ec2.Settings
	// listed are the offerings of the user's price list, if there is one.
	listed []provider.Offering
	// warnings are about the file of that price list.
	warnings []string
	// onDemandOnly: ec2 has list prices.
	onDemandOnly bool
}

// scrapeTimeout limits the wait for each pod: a security group may drop what the API server sends to it.
const scrapeTimeout = 15 * time.Second

// readMarket takes the prices that the flags name, else those of the running Karpenter, else list prices.
func readMarket(ctx context.Context, cluster cluster, flags *planFlags, o *objects, k *karpenterObjects) (*market, error) {
	pods := slices.DeleteFunc(all[*corev1.Pod](o), func(pod *corev1.Pod) bool {
		return pod.Labels["app.kubernetes.io/name"] != "karpenter" || pod.Status.Phase != corev1.PodRunning
	})
	m := &market{settings: settingsOf(pods)}
	zones := zonesOf(o, k)
	m.ec2, m.title = ec2.ListPrices(zones)
	listPrices := m.ec2
	switch {
	case flags.metrics != "":
		if err := m.readFile(flags.metrics); err != nil {
			return nil, fmt.Errorf("--metrics %q: %w", flags.metrics, err)
		}
	case flags.prices != "" && !isCloud(flags.prices):
		list, err := readPrices(flags.prices, flags.reader)
		if err != nil {
			return nil, err
		}
		m.warnings = list.warnings
		m.title = list.title
		m.listed = list.offerings
		m.ec2 = ec2.OwnPrices(list.offerings, zones)
	case flags.prices == "" && len(k.Classes) > 0:
		if err := m.scrapeLeader(ctx, cluster, pods); err != nil {
			k.Note("Karpenter's prices were not read: %v. The plan has list prices, at which spot costs as much as on-demand, and may have "+
				"instance types that your region lacks. --metrics reads Karpenter's metrics from a file", err)
		}
	}
	m.onDemandOnly = m.ec2 == listPrices
	return m, nil
}

func (m *market) readFile(path string) error {
	data, err := limited.ReadFile(path, limited.Dump)
	if err != nil {
		return err
	}
	text, err := decoding.Text(data)
	if err != nil {
		return err
	}
	m.title = "Karpenter's metrics in " + path
	if m.ec2, err = ec2.ReadMetrics(bytes.NewReader(text)); errors.Is(err, ec2.ErrNoPrices) {
		return fmt.Errorf("%w; only the pod that holds the Lease karpenter-leader-election has prices", err)
	}
	return err
}

// scrapeLeader tries the pods until one has prices. That needs no permission to read Karpenter's Lease.
func (m *market) scrapeLeader(ctx context.Context, cluster cluster, pods []*corev1.Pod) (failure error) {
	for _, pod := range pods {
		read, err := scrape(ctx, cluster, pod)
		if err == nil {
			m.ec2 = read
			m.title = fmt.Sprintf("Karpenter's metrics, from the pod %s/%s", pod.Namespace, pod.Name)
			return nil
		}
		if failure == nil || errors.Is(failure, ec2.ErrNoPrices) { // a standby's answer explains the least
			failure = fmt.Errorf("pod %s/%s: %w", pod.Namespace, pod.Name, err)
		}
	}
	return cmp.Or(failure, errors.New("no running pod has the label app.kubernetes.io/name=karpenter"))
}

func scrape(ctx context.Context, cluster cluster, pod *corev1.Pod) (*ec2.Market, error) {
	ctx, cancel := context.WithTimeout(ctx, scrapeTimeout)
	defer cancel()
	port := int32(8080)
	for _, container := range pod.Spec.Containers {
		for _, p := range container.Ports {
			if p.Name == "http-metrics" {
				port = p.ContainerPort
			}
		}
	}
	body, err := cluster.metrics(ctx, pod, port)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return ec2.ReadMetrics(body)
}

// settingsOf reads the variables that Karpenter's chart sets. Karpenter does not start with invalid values.
func settingsOf(pods []*corev1.Pod) ec2.Settings {
	s := ec2.DefaultSettings()
	for _, pod := range pods {
		for _, container := range pod.Spec.Containers {
			for _, variable := range container.Env {
				switch value, err := strconv.ParseFloat(variable.Value, 64); {
				case err != nil:
				case variable.Name == "VM_MEMORY_OVERHEAD_PERCENT":
					s.VMMemoryOverheadPercent = value
				case variable.Name == "RESERVED_ENIS":
					s.ReservedENIs = int32(value)
				}
			}
		}
	}
	return s
}

// zonesOf returns the zones of the nodes and the subnets, or else those of the list prices.
func zonesOf(o *objects, k *karpenterObjects) (zones []string) {
	for _, domain := range domainsOf(all[*corev1.Node](o)) {
		zones = append(zones, domain.Name)
	}
	for _, zone := range k.SubnetZones() {
		if !slices.Contains(zones, zone) {
			zones = append(zones, zone)
		}
	}
	if len(zones) == 0 {
		return []string{"us-east-1a", "us-east-1b", "us-east-1c"}
	}
	return zones
}

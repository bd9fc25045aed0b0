package ec2

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// Capacity types.
const (
	onDemand = "on-demand"
	spot     = "spot"
	reserved = "reserved"
)

const (
	metricPrefix = "karpenter_cloudprovider_instance_type_"
	// maxValue is more than any price or number of bytes in the metrics.
	maxValue = 1e15
)

// ErrNoPrices means that the metrics are those of a standby, of a leader that has not published its prices yet, or of another cloud provider.
var ErrNoPrices = errors.New("no prices")

// Market has the instance types of a region, with their prices and availability. It is immutable, and reflect.DeepEqual compares it.
type Market struct {
	sizes     map[string]size
	prices    map[pool]float64
	available map[pool]bool
}

type pool struct{ instanceType, capacityType, zone string }

func newMarket() *Market {
	return &Market{sizes: map[string]size{}, prices: map[pool]float64{}, available: map[pool]bool{}}
}

// ReadMetrics reads the metrics of Karpenter's leader, in the text format of Prometheus.
func ReadMetrics(metrics io.Reader) (*Market, error) {
	m := newMarket()
	err := m.read(metrics)
	if err == nil {
		err = m.checkComplete()
	}
	if err != nil {
		return nil, fmt.Errorf("reading Karpenter's metrics: %w", err)
	}
	return m, nil
}

func (m *Market) read(metrics io.Reader) error {
	// Only the needed lines are parsed: in a large cluster, most are about pods and nodes.
	var needed bytes.Buffer
	lines := bufio.NewScanner(metrics)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		if line := bytes.TrimSpace(lines.Bytes()); bytes.HasPrefix(line, []byte(metricPrefix)) {
			needed.Write(line)
		}
		needed.WriteByte('\n') // keeps the line numbers in errors
	}
	if err := lines.Err(); err != nil {
		return err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(&needed)
	if err != nil {
		return err
	}
	for _, name := range []string{"cpu_cores", "memory_bytes", "offering_available", "offering_price_estimate"} {
		for _, series := range families[metricPrefix+name].GetMetric() {
			labels := map[string]string{}
			for _, l := range series.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			if err := m.set(name, pool{
				instanceType: labels["instance_type"],
				capacityType: labels["capacity_type"],
				zone:         labels["zone"],
			}, series.GetUntyped().GetValue()); err != nil {
				return fmt.Errorf("%s%s: %w", metricPrefix, name, err)
			}
		}
	}
	return nil
}

func (m *Market) set(metric string, p pool, value float64) error {
	s, seen := m.sizes[p.instanceType]
	if !seen && (p.instanceType == "" || len(validation.IsValidLabelValue(p.instanceType)) > 0) {
		return fmt.Errorf("instance_type: %q: must be a label value", p.instanceType)
	}
	if inRange := value >= 0 && value <= maxValue; !inRange {
		return fmt.Errorf("%s: %v: must be between 0 and %v", p.instanceType, value, maxValue)
	}
	switch metric {
	case "cpu_cores":
		s.cpus = int64(value)
	case "memory_bytes":
		s.memoryMi = int64(value) / mi
	case "offering_available":
		m.available[p] = value == 1
	default:
		m.prices[p] = value
	}
	m.sizes[p.instanceType] = s
	return nil
}

// checkComplete refuses what a new leader has published only in part. It publishes sizes first, then availability, and then prices.
func (m *Market) checkComplete() error {
	switch {
	case len(m.sizes) == 0:
		return fmt.Errorf("%w: there is no %scpu_cores", ErrNoPrices, metricPrefix)
	case len(m.available) == 0:
		return fmt.Errorf("%w: there is no %soffering_available", ErrNoPrices, metricPrefix)
	}
	for p, available := range m.available {
		if _, priced := m.prices[p]; available && !priced {
			return fmt.Errorf("%w: %soffering_price_estimate is incomplete", ErrNoPrices, metricPrefix)
		}
	}
	return nil
}

// Zones returns the sorted zones in which anything is available.
func (m *Market) Zones() []string {
	zones := map[string]bool{}
	for p, available := range m.available {
		if available {
			zones[p.zone] = true
		}
	}
	return slices.Sorted(maps.Keys(zones))
}

// Sells reports whether EC2 may have an instance type in a zone, although it is unavailable now. Only a spot price of 0 shows that it does not:
// the price on demand is that of the region.
func (m *Market) Sells(instanceType, zone string) bool {
	price, reported := m.prices[pool{instanceType: instanceType, capacityType: spot, zone: zone}]
	return price > 0 || !reported
}

// OwnPrices returns a market with the instance types and prices of a user's list, in each of the zones.
func OwnPrices(list []provider.Offering, zones []string) *Market {
	m := newMarket()
	for _, o := range list {
		m.sizes[o.InstanceType] = table()[o.InstanceType].size
		for _, zone := range zones {
			p := pool{instanceType: o.InstanceType, capacityType: cmp.Or(o.Labels[labelCapacityType], onDemand), zone: zone}
			m.prices[p] = o.Cost
			m.available[p] = o.Availability != "None"
		}
	}
	return m
}

// ListPrices returns a market in which every type with a list price is available in the zones, and says which prices these are. Spot has the
// price of on-demand, which is its upper bound.
func ListPrices(zones []string) (m *Market, source string) {
	m = newMarket()
	for name, t := range table() {
		if t.listPrice == 0 {
			continue
		}
		m.sizes[name] = t.size
		for _, zone := range zones {
			for _, p := range []pool{{instanceType: name, capacityType: onDemand, zone: zone}, {instanceType: name, capacityType: spot, zone: zone}} {
				m.prices[p] = t.listPrice
				m.available[p] = true
			}
		}
	}
	_, source, _ = strings.Cut(tableText, "# prices: ")
	source, _, _ = strings.Cut(source, "\n")
	return m, source
}

package kubectl

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

// leastPerCore and mostPerCore limit the price of a core per hour in US dollars. Nodes with devices cost more.
const leastPerCore, mostPerCore = 0.015, 0.1

func TestPriceListsOfTheClouds(t *testing.T) {
	dated := regexp.MustCompile(`, US dollars, 20\d\d-\d\d-\d\d$`)
	for _, cloud := range clouds {
		data, err := priceList(cloud)
		if err != nil {
			t.Fatal(err)
		}
		p, err := parsePrices(cloud, data, inputs.Reader{})
		if err != nil {
			t.Fatal(err)
		}
		if !dated.MatchString(p.title) {
			t.Errorf("%s: the first line is %q, want it to end with the currency and the date", cloud, p.title)
		}
		var names []string
		for _, o := range p.types {
			if slices.Contains(names, o.name) {
				t.Errorf("%s: instance type %s is there twice", cloud, o.name)
			}
			names = append(names, o.name)
			// Prices for Windows or per month are outside of the limits.
			perCore := o.Cost * 1000 / float64(o.Allocatable[corev1.ResourceCPU])
			if perCore < leastPerCore || (perCore > mostPerCore && !slices.ContainsFunc(p.devices(), func(d corev1.ResourceName) bool {
				return o.Allocatable[d] > 0
			})) {
				t.Errorf("%s: a core of %s costs %.3f an hour, want %.3f to %.3f", cloud, o.name, perCore, leastPerCore, mostPerCore)
			}
		}
	}
}

func TestPlansWithAndWithoutNodePoolsHaveTheSameFigures(t *testing.T) {
	list, err := readPrices("aws", inputs.Reader{})
	if err != nil {
		t.Fatal(err)
	}
	market, _ := ec2.ListPrices([]string{"us-east-1a"})
	offerings, _ := ec2.DefaultOfferings(market)
	var table prices
	table.add(offerings)
	for _, want := range list.types {
		got := table.find(builders.Node("n").InstanceType(want.name).Obj())
		if got == nil || got.Cost != want.Cost {
			t.Fatalf("%s: the table has %+v, want a price of %v", want.name, got, want.Cost)
		}
		for name, amount := range want.Allocatable {
			if got.Allocatable[name] != amount {
				t.Errorf("%s: the table has %d of %s, want %d", want.name, got.Allocatable[name], name, amount)
			}
		}
	}
}

func TestErrorNamesTheWrongFieldOfAPriceList(t *testing.T) {
	const head = "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n"
	for _, c := range []struct{ name, text, want string }{
		{"no price", head + "- {name: a, allocatable: {cpu: '1'}, price: 1, domains: [{name: z, stock: 1}]}", `"offerings[0].price"`},
		{"free", head + "- {name: a, allocatable: {cpu: '1'}, domains: [{name: z, stock: 1}]}", "offerings[0].cost: Required value"},
		{"empty", head, "offerings: Required value"},
		{"negative", head + "- {name: a, allocatable: {cpu: '1'}, cost: -1, domains: [{name: z, stock: 1}]}", "offerings[0].cost: Invalid value: -1"},
		{"another kind", "apiVersion: config.drover.sh/v1alpha1\nkind: Prices", `kind: "Prices": config.drover.sh/v1alpha1 has no such kind`},
		{"another group", "apiVersion: example.com/v1\nkind: Prices", "has no OfferingList; found: 1 Prices"},
		{"a repeated key", "# title\n" + head + "offerings: []", `line 5: key "offerings" already set`},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := parsePrices("mine.yaml", []byte(c.text), inputs.Reader{}); err == nil || !strings.Contains(err.Error(), c.want) ||
				!strings.Contains(err.Error(), "mine.yaml") {
				t.Errorf("error %v, want one with mine.yaml and %s", err, c.want)
			}
		})
	}
}

func TestPriceDependsOnLabels(t *testing.T) {
	p, err := parsePrices("mine", []byte(`apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: spot, instanceType: m, labels: {capacity: spot}, allocatable: {cpu: "1"}, cost: 1, domains: [{name: z, stock: 1}]}
- {name: on-demand, instanceType: m, labels: {capacity: on-demand}, allocatable: {cpu: "1"}, cost: 3, domains: [{name: z, stock: 1}]}
`), inputs.Reader{})
	if err != nil {
		t.Fatal(err)
	}
	for capacity, want := range map[string]float64{"spot": 1, "on-demand": 3} {
		node := builders.Node("n").InstanceType("m").Label("capacity", capacity).Label(corev1.LabelOSStable, "linux").
			Label(corev1.LabelArchStable, "amd64").Obj()
		if found := p.find(node); found == nil || found.Cost != want {
			t.Errorf("%s: found %+v, want a cost of %v", capacity, found, want)
		}
	}
	if found := p.find(builders.Node("n").InstanceType("other").Obj()); found != nil {
		t.Errorf("found %+v for another instance type, want nothing", found)
	}
}

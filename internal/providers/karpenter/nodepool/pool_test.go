package nodepool

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// parse reads the NodePool p with these fields in the spec of its template, and in its own spec.
func parse(t *testing.T, template, spec string) (*Pool, error) {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte(`{metadata: {name: p}, spec: {template: {metadata: {labels: {tier: web}},
		spec: {nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}, `+template+`}}, `+spec+`}}`), &object.Object); err != nil {
		t.Fatal(err)
	}
	return Parse(object)
}

func mustParse(t *testing.T, template, spec string) *Pool {
	t.Helper()
	p, err := parse(t, template, spec)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func types() (out []provider.Offering) {
	for _, row := range [][3]string{{"m5", "5", "on-demand"}, {"m6", "6", "spot"}, {"m7", "7", "reserved"}} {
		out = append(out, provider.Offering{Offering: capacity.Offering{Name: row[0], Cost: 2,
			Labels: map[string]string{corev1.LabelInstanceTypeStable: row[0], "karpenter.k8s.aws/instance-generation": row[1], LabelCapacityType: row[2]},
			Domains: []capacity.Domain{{Name: "a", Cost: 1, Labels: map[string]string{corev1.LabelTopologyZone: "a"}},
				{Name: "b", Cost: 2, Labels: map[string]string{corev1.LabelTopologyZone: "b"}}}}})
	}
	return out
}

func TestRequirementsSelectTypesAndZones(t *testing.T) {
	for requirement, want := range map[string]string{
		``: "p-m5ab p-m6ab p-m7ab",
		`{key: karpenter.k8s.aws/instance-generation, operator: Gt, values: ["6"]}`:  "p-m7ab",
		`{key: karpenter.k8s.aws/instance-generation, operator: Gte, values: ["6"]}`: "p-m6ab p-m7ab",
		`{key: karpenter.k8s.aws/instance-generation, operator: Gte, values: ["0"]}`: "p-m5ab p-m6ab p-m7ab",
		`{key: karpenter.k8s.aws/instance-generation, operator: Lte, values: ["6"]}`: "p-m5ab p-m6ab",
		`{key: karpenter.k8s.aws/instance-gpu-name, operator: Exists}`:               "",
		`{key: karpenter.k8s.aws/instance-gpu-name, operator: DoesNotExist}`:         "p-m5ab p-m6ab p-m7ab",
		`{key: beta.kubernetes.io/instance-type, operator: NotIn, values: [m5]}`:     "p-m6ab p-m7ab",
		`{key: topology.ebs.csi.aws.com/zone, operator: In, values: [b]}`:            "p-m5b p-m6b p-m7b",
		`{key: topology.kubernetes.io/zone, operator: In, values: [c]}`:              "",
		`{key: tier, operator: In, values: [batch]}`:                                 "",
	} {
		p := mustParse(t, "requirements: ["+requirement+"]", "")
		in := types()
		var got []string
		for _, o := range p.Offerings(in) {
			for _, d := range o.Domains {
				o.Name += d.Name
			}
			got = append(got, o.Name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: the offerings and zones are %q, want %q", requirement, got, want)
		}
		if why := p.Unmet(in); want == "" && !strings.Contains(why, p.requirements[0].Key) {
			t.Errorf("%s: the explanation is %q", requirement, why)
		}
		if diff := cmp.Diff(types(), in); diff != "" {
			t.Errorf("%s: the input has changed:\n%s", requirement, diff)
		}
	}
}

func TestAnOfferingHasTheRulesOfItsPool(t *testing.T) {
	p := mustParse(t, `taints: [{key: gpu, effect: NoSchedule}], startupTaints: [{key: cni, effect: NoExecute}], requirements: [
		{key: team, operator: Exists}, {key: topology.kubernetes.io/zone, operator: In, values: [a]},
		{key: node.kubernetes.io/instance-type, operator: Exists, minValues: 2}]`,
		`weight: 7, limits: {cpu: 100, nvidia.com/gpu: "0", fleet.lucy.sh/taken-over: "-1"}, disruption: {consolidationPolicy: WhenEmpty,
		consolidateAfter: 5m, budgets: [{nodes: "3"}, {nodes: 20%, reasons: [Drifted], schedule: "@daily", duration: 1h}]}`)
	want := provider.Offering{StockUnknown: true,
		Offering: capacity.Offering{Name: "p-m6", Cost: 1, Domains: types()[1].Domains[:1], Weight: 7, Spot: true, Atomic: true,
			Labels: map[string]string{corev1.LabelInstanceTypeStable: "m6", "karpenter.k8s.aws/instance-generation": "6", LabelCapacityType: "spot",
				LabelNodePool: "p", "karpenter.k8s.aws/ec2nodeclass": "default", "tier": "web", "team": "0", "fleet.lucy.sh/provisioned": "true",
				"karpenter.sh/registered": "true", "karpenter.sh/initialized": "true"},
			Taints:          []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}},
			Choices:         []capacity.Requirement{{Key: "team", Operator: capacity.OperatorExists}},
			Interchangeable: "p/spot", SkipsSoldOut: true, NeedsCheaperTypes: true, MinValues: map[string]int32{corev1.LabelInstanceTypeStable: 2}},
		NodeGroup: &provider.NodeGroup{Name: "NodePool p", Requirements: []capacity.Requirement{equals(LabelNodePool, "p")},
			Limits: capacity.Resources{"cpu": 100_000, "nvidia.com/gpu": 0}, OnlyEmpty: true, ConsolidateAfter: 5 * time.Minute,
			Budgets: []provider.Budget{{DisruptionBudget: configv1alpha1.DisruptionBudget{Nodes: intstr.FromInt32(3)}},
				{Causes: []capacity.RemovalCause{capacity.RemovalReplaced}, DisruptionBudget: configv1alpha1.DisruptionBudget{
					Nodes: intstr.FromString("20%"), Schedule: "@daily", Duration: &metav1.Duration{Duration: time.Hour}}}}}}
	got := p.Offerings(types())
	if diff := cmp.Diff(want, got[1]); diff != "" || len(p.Notes) > 0 {
		t.Errorf("the notes are %q, and the offering (-want +got):\n%s", p.Notes, diff)
	}
	if reserved := got[2]; !reserved.Prepaid || reserved.MinValues != nil {
		t.Errorf("a reservation has one instance type, but its offering is %+v", reserved)
	}
}

func TestAPoolWithoutBudgetsHasKarpentersDefault(t *testing.T) {
	if got := mustParse(t, "", "").Offerings(types())[0].NodeGroup.Budgets; len(got) != 1 || got[0].Nodes.String() != "10%" {
		t.Errorf("the budgets are %+v", got)
	}
}

func TestTheReasonUnhealthyLimitsOnlyRepairs(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	type result struct {
		budgets, repairBudgets int
		forbidsKarpenter       bool
	}
	for budgets, want := range map[string]result{
		`{nodes: "0", reasons: [Unhealthy]}`:                                    {0, 1, true},
		`{nodes: "1%", reasons: [Unhealthy, Empty]}`:                            {1, 1, false},
		`{nodes: "0", reasons: [Drifted]}`:                                      {1, 0, false},
		`{nodes: "0"}`:                                                          {1, 0, true},
		`{nodes: "0"}, {nodes: "5", reasons: [Unhealthy]}`:                      {1, 2, true},
		`{nodes: "0", reasons: [Unhealthy], schedule: "@daily", duration: 13h}`: {0, 1, true},
		`{nodes: "0", reasons: [Unhealthy], schedule: "@daily", duration: 11h}`: {0, 1, false},
		`{nodes: "5", reasons: [Unhealthy], schedule: "@daily"}`:                {0, 1, true},
	} {
		p := mustParse(t, "", "disruption: {budgets: ["+budgets+"]}")
		group := p.Offerings(types())[0].NodeGroup
		got := result{len(group.Budgets), len(group.RepairBudgets), p.ForbidsRepairs(noon)}
		if got != want || strings.Contains(strings.Join(p.Notes, ""), "unknown") {
			t.Errorf("%s: got %+v and the notes %q, want %+v", budgets, got, p.Notes, want)
		}
	}
}

func TestAFieldThatIsNotHonouredIsNamed(t *testing.T) {
	for _, c := range []struct{ template, spec, want string }{
		{"", "replicas: 3", "spec.replicas"},
		{"", "disruption: {novel: 1}", "spec.disruption.novel"},
		{"", "disruption: {consolidationPolicy: Often}", `consolidationPolicy: "Often"`},
		{"", `disruption: {budgets: [{nodes: "1", reasons: [Bored]}]}`, `budgets[0].reasons: "Bored"`},
		{"", `disruption: {budgets: [{nodes: "1", schedule: "99 * * * *", duration: 1h}]}`, `budgets[0].schedule: "99 * * * *"`},
		{"requirements: [{key: topology.kubernetes.io/zone, operator: Exists, minValues: 2}]", "", "requirements[0].minValues: 2"},
	} {
		if got := mustParse(t, c.template, c.spec).Notes; len(got) != 1 || !strings.Contains(got[0], c.want) {
			t.Errorf("the notes are %q, want one with %q", got, c.want)
		}
	}
}

func TestAnInvalidPoolIsAnErrorWithFieldAndValue(t *testing.T) {
	for _, c := range []struct{ template, spec, want string }{
		{"requirements: [{key: a, operator: Like}]", "", `requirements[0].operator: "Like"`},
		{"requirements: [{key: a, operator: Gte, values: [x]}]", "", `requirements[0].values: ["x"]`},
		{"", "limits: {cpu: lots}", `spec.limits[cpu]: "lots"`},
		{"", "disruption: {consolidateAfter: soon}", `consolidateAfter: time: invalid duration "soon"`},
	} {
		if _, err := parse(t, c.template, c.spec); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("the error is %v, want one with %q", err, c.want)
		}
	}
}

func TestNamesAreDistinctDNSLabels(t *testing.T) {
	seen := map[string]bool{}
	for _, pool := range []string{"a.b", "a-b", strings.Repeat("x", 63)} {
		for _, offering := range []string{"m5-spot", "m6-spot", "Standard_D2"} {
			name := Name(pool, offering)
			if errs := validation.IsDNS1123Label(name); len(errs) > 0 || seen[name] {
				t.Errorf("%q is invalid or repeated: %v", name, errs)
			}
			seen[name] = true
		}
	}
}

func TestANameKeepsItsReservation(t *testing.T) {
	const id = "cr-0123456789abcdef0"
	for _, pool := range []string{"a", "a.b", "my-cr-1", strings.Repeat("x", 63)} {
		for offering, want := range map[string]string{"p5-48xlarge-" + id: id, "p5-48xlarge-spot": ""} {
			if name := Name(pool, offering); ReservationOf(name) != want || len(validation.IsDNS1123Label(name)) > 0 {
				t.Errorf("%q is invalid, or does not have the reservation %q", name, want)
			}
		}
	}
}

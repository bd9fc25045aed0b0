package v1alpha1

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// test/stored reads the files of the releases. These tests are about files that mix the forms, or have mistakes.

func offeringsOf(offerings ...string) (*OfferingList, error) {
	list := &OfferingList{}
	return list, Decode([]byte("apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings: [{"+strings.Join(offerings, "}, {")+"}]"), list)
}

func TestEachOfferingHasItsOwnForm(t *testing.T) {
	list, err := offeringsOf(
		`name: a, template: v2, resources: {cpu: "1"}, taints: ["k=v:NoSchedule"], domains: [{zone: z, rack: r, count: 3}]`,
		`name: b, template: v2, allocatable: {cpu: "1"}, taints: [{key: k, value: v, effect: NoSchedule}], domains: [{name: z/r, stock: 3}]`)
	if err != nil {
		t.Fatal(err)
	}
	earlier := list.Offerings[0]
	earlier.Name = "b"
	earlier.InstanceType = "b"
	if diff := cmp.Diff(list.Offerings[1], earlier); diff != "" {
		t.Errorf("(-today's form +earlier form):\n%s", diff)
	}
}

func TestErrorsOfTheEarlierFormNameTheFieldAsItIsWritten(t *testing.T) {
	const resources, domains = `resources: {cpu: "1"}, `, `domains: [{zone: z}], `
	for offering, want := range map[string][]string{
		resources + domains + `allocatable: {cpu: "2"}`:                  {`offerings[0].resources: Invalid value: {"cpu":"1"}`, "offerings[0].allocatable"},
		`domains: [{zone: z, count: 1, stock: 2}]`:                       {`domains[0].zone: Invalid value: "z"`, "domains[0].stock"},
		`allocatable: {cpu: "1"}, domains: [{name: z, count: 7}]`:        {"domains[0].count: Invalid value: 7", "allocatable"},
		`taints: ["a:NoSchedule", {key: b, effect: NoSchedule}]`:         {`taints[0]: Invalid value: "a:NoSchedule"`, "taints[1]"},
		domains + `resources: {cpu: true}`:                               {`offerings[0].resources.cpu: Invalid value: true`},
		resources + domains + `provisioningTime: 2min`:                   {`offerings[0].provisioningTime: Invalid value: "2min"`},
		resources + domains + `labels: {spot: true}`:                     {`offerings[0].labels.spot: Invalid value: true`},
		resources + `taints: [{k=v: NoSchedule}]`:                        {"taints[0] (map[k=v:NoSchedule])"},
		resources + domains + `taints: [gpu]`:                            {`taints[0]: Invalid value: "gpu"`, "key:Effect"},
		resources + domains + `taints: [5]`:                              {`taints[0]: Invalid value: 5`},
		resources + domains + `taints: ["gpu:Never"]`:                    {"taints[0]", `"Never"`},
		domains + `resources: {cpu: many}`:                               {`offerings[0].resources[cpu]: Invalid value: "many"`},
		domains:                                                          {"offerings[0].resources: Required value"},
		resources + `domains: [{zone: z, count: -1}]`:                    {"domains[0].count: Invalid value: -1"},
		resources + `domains: [{zone: z, count: many}]`:                  {`domains[0].count: Invalid value: "many"`},
		resources + `domains: [{rack: r}]`:                               {"domains[0].zone: Required value"},
		resources + `domains: [{zone: z/r}]`:                             {`domains[0].zone: Invalid value: "z/r"`},
		resources + `domains: [{zone: z, rack: 7}]`:                      {"domains[0].rack: Invalid value: 7"},
		resources + `domains: [{zone: z, rack: r}, {zone: z, rack: r} ]`: {`domains[1].zone: Duplicate value: "z/r"`},
		resources + `domains: [{zone: z, cuont: 1}]`:                     {`unknown field "offerings[0].domains[0].cuont"`},
	} {
		_, err := offeringsOf("name: a, " + offering)
		for _, part := range want {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%s: got the error %v, want one with %s", offering, err, part)
			}
		}
	}
}

func TestOnlyAnActiveRoleSchedulersIsRefused(t *testing.T) {
	for role, refused := range map[string]bool{"null": false, "{}": true} {
		err := Decode([]byte("apiVersion: config.drover.sh/v1alpha1\nkind: VNAffinityArgs\nmembers: {}\nschedulers: "+role), &VNAffinityArgs{})
		if (err != nil) != refused {
			t.Errorf("schedulers: %s: %v", role, err)
		}
	}
}

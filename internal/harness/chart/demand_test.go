package chart

import (
	"strings"
	"testing"
)

func TestOneValueSetsTheDemandOfBothPrograms(t *testing.T) {
	const (
		requestsOnly = "demand=RequestsOnly,"
		enabled      = `"plugins":{"postFilter":{"enabled":[{"name":"CapacityRequest"}]}}`
		head         = `"apiVersion":"config.drover.sh/v1alpha1","kind":"CapacityRequestArgs"`
	)
	withArgs := func(args string) string {
		return `[{` + enabled + `,"pluginConfig":[{"name":"CapacityRequest","args":` + args + `}]}]`
	}
	for name, c := range map[string]struct {
		values, profiles string
		// scheduler and manager count the fields `demand: RequestsOnly`.
		scheduler, manager int
		keeps, refusal     string
	}{
		"the default":                  {keeps: "demand: Total"},
		"the value":                    {values: requestsOnly, scheduler: 1, manager: 1, keeps: "qps: 200"},
		"all profiles of the chart":    {values: requestsOnly + "vnaffinity.enabled=true," + withCoscheduling, scheduler: 3, manager: 1},
		"a profile without args":       {values: requestsOnly, profiles: `[{` + enabled + `}]`, scheduler: 1, manager: 1},
		"a profile with null args":     {values: requestsOnly, profiles: withArgs(`null`), scheduler: 1, manager: 1},
		"a profile with other args":    {values: requestsOnly, profiles: withArgs(`{` + head + `,"qps":7}`), scheduler: 1, manager: 1, keeps: "qps: 7"},
		"a profile without the plugin": {values: requestsOnly, profiles: `[{"schedulerName":"plain"}]`, manager: 1},
		"only the manager's config":    {values: "manager.config.demand=RequestsOnly", scheduler: 1, manager: 1},
		"config without the value": {values: "manager.config.demand=RequestsOnly", profiles: withArgs(`{` + head + `,"demand":"RequestsOnly"}`),
			scheduler: 1, manager: 1},
		"the manager's config differs": {values: requestsOnly + "manager.config.demand=Total", refusal: "manager.config.demand: Total: must not be set"},
		"a profile differs": {values: requestsOnly, profiles: withArgs(`{` + head + `,"demand":"Total"}`),
			refusal: "scheduler.config.profiles[0].pluginConfig[0].args.demand: Total: must not be set"},
		"an unknown mode": {values: "demand=requests", refusal: "at '/demand'"},
	} {
		t.Run(name, func(t *testing.T) {
			var flags []string
			if c.profiles != "" {
				flags = []string{"--set-json", "scheduler.config.profiles=" + c.profiles}
			}
			objects, err := Render(t.Context(), c.values, flags...)
			if (err != nil) != (c.refusal != "") || !strings.Contains(message(err), c.refusal) {
				t.Fatalf("got error %v, want %q", err, c.refusal)
			}
			files := texts(t, objects)
			for file, want := range map[string]int{"ConfigMap scheduler-config": c.scheduler, "ConfigMap manager-config": c.manager} {
				if got := strings.Count(files[file], "demand: RequestsOnly"); got != want {
					t.Errorf("%s has RequestsOnly %d times, want %d: %s", file, got, want, files[file])
				}
			}
			if got := files["ConfigMap scheduler-config"]; !strings.Contains(got, c.keeps) {
				t.Errorf("the scheduler's configuration lacks %s: %s", c.keeps, got)
			}
		})
	}
}

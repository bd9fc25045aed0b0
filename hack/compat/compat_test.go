package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// Files of testdata/release.txtar.
const (
	lib          = "lib/lib.go"
	proto        = "api/rpc/v1/q.proto"
	groups       = "manifests/chart/crd/groups.yaml"
	values       = "manifests/chart/values.yaml"
	valuesSchema = "manifests/chart/values.schema.json"
	config       = "api/config/v1alpha1/types.go"
	simulate     = "internal/simulate/simulate.go"
	status       = "internal/kubectl/status.go"
	metricsFile  = "internal/metrics/metrics.go"
	manager      = "cmd/manager/main.go"
	provider     = "examples/provider/main.go"
)

// TestEachBreakFails makes all breaks in one work tree, so that it is built once. Each has to be reported, and nothing else.
func TestEachBreakFails(t *testing.T) {
	breaks := []struct {
		edit edit
		want string // the beginning of a line
	}{
		{edit{lib, "func Gone", "func gone"}, "Go: lib.Gone: removed"},
		{edit{lib, "Open(name string)", "Open(name string, n int)"}, "Go: lib.Open: changed from func(string) *lib.Queue to func(string, int) *lib.Queue"},
		{edit{lib, "Limit = 1", "Limit = 2"}, "Go: lib.Limit: value changed from 1 to 2"},
		{edit{lib, "Timeout time.Duration", "Timeout time.Time"}, "Go: lib.Timeout: changed"},
		{edit{lib, "Seq[string]", "Seq[int]"}, "Go: lib.Items: changed"},
		{edit{lib, "First[T any]", "First[T comparable]"}, "Go: lib.First[type parameters]: changed"},
		{edit{lib, "Size int", ""}, "Go: lib.Queue.Size: removed"},
		{edit{lib, "Close()", "Stop()"}, "Go: (*lib.Queue).Close: removed"},
		{edit{lib, "Launch()", "Launch(); List()"}, "Go: lib.Provider.List: added to an interface"},
		{edit{"internal/hidden/hidden.go", "Done", "Over"}, "Go: internal/hidden.Result.Done: removed"},
		{edit{file: "lib/old/old.go"}, "Go: lib/old: package removed"},

		{edit{proto, "string key = 1;", ""}, `protobuf: api/rpc/v1/q.proto: Previously present field "1" with name "key"`},
		{edit{proto, "int32 count", "string count"}, `protobuf: api/rpc/v1/q.proto: Field "2" with name "count" on message "Item" changed type`},
		{edit{proto, "rpc Add", "rpc Put"}, `protobuf: api/rpc/v1/q.proto: Previously present RPC "Add"`},

		{edit{file: "manifests/chart/crd/gates.yaml"}, "CRD: gates.test: removed"},
		{edit{groups, "Namespaced", "Cluster"}, "CRD: groups.test: scope changed"},
		{edit{groups, "[gr]", "[grp]"}, "CRD: groups.test: shortNames changed"},
		{edit{groups, "v0, served: true", "v0, served: false"}, "CRD: groups.test/v0: version no longer served"},
		{edit{groups, "{status: {}}", "{}"}, "CRD: groups.test/v1: subresource status changed"},
		{edit{groups, "gone:", "went:"}, "CRD: groups.test/v1 .gone: removed"},
		{edit{groups, "{key:", "{name:"}, "CRD: groups.test/v1 .tags[].key: removed"},
		{edit{groups, "type: boolean", "type: string"}, `CRD: groups.test/v1 .ready: type changed from "boolean" to "string"`},
		{edit{groups, "[name]", "[name, size]"}, "CRD: groups.test/v1 .size: is now required"},
		{edit{groups, "[A, B]", "[B, C]"}, "CRD: groups.test/v1 .mode: enum changed"},
		{edit{groups, "default: A", "default: B"}, `CRD: groups.test/v1 .mode: default changed from "A" to "B"`},
		{edit{groups, "maxLength: 63", "maxLength: 62"}, "CRD: groups.test/v1 .name: maxLength changed from 63 to 62"},
		{edit{groups, "minimum: 0", "minimum: 1"}, "CRD: groups.test/v1 .size: minimum changed from 0 to 1"},
		{edit{groups, "^.+$", "^a+$"}, "CRD: groups.test/v1 .host: pattern changed"},
		{edit{groups, "Properties: {type: string", "Properties: {type: string, maxLength: 9"}, "CRD: groups.test/v1 .labels.*: maxLength changed from none to 9"},
		{edit{groups, " || self.b", ""}, "CRD: groups.test/v1 : new rule self.a < 9"},
		{edit{groups, "[{rule", `[{rule: "!has(self.size) || self.b"}, {rule`}, "CRD: groups.test/v1 : new rule !has(self.size) || self.b"},
		{edit{groups, "[{rule", `[{rule: "!has(self.went) || self.b ? false : true"}, {rule`}, "CRD: groups.test/v1 : new rule !has(self.went)"},

		{edit{config, `"address"`, `"host"`}, "file: api/config/v1alpha1.ManagerConfiguration.address: removed"},
		{edit{config, `"port"`, `"-"`}, "file: api/config/v1alpha1.ManagerConfiguration.port: removed"},
		{edit{config, `"nodes"`, `"nodes,string"`}, "file: api/config/v1alpha1.ManagerConfiguration.limits.nodes: type changed"},
		{edit{config, `"cost"`, `"price"`}, "file: api/config/v1alpha1.OfferingList.offerings[].cost: removed"},
		{edit{}, "JSON output: api/config/v1alpha1.OfferingList.offerings[].cost: removed"},
		{edit{simulate, `"seed"`, `"Seed"`}, "file: internal/simulate.Scenario.seed: removed"},

		{edit{values, ", sharded: false", ""}, ""},
		{edit{valuesSchema, `"sharded": {"type": "boolean"}, `, ""}, "chart: .Values.manager.sharded: removed"},
		{edit{values, "replicas: 2", "replicas: 3"}, "chart: .Values.manager.replicas: default changed from 2 to 3"},
		{edit{valuesSchema, `"minimum": 0`, `"minimum": 1`}, "chart: .Values.manager.replicas: minimum changed from 0 to 1"},
		{edit{valuesSchema, `"string"`, `"integer"`}, "chart: .Values.tag: type changed"},
		{edit{valuesSchema, `"pod": {`, `"pod": {"additionalProperties": false, `}, "chart: .Values.pod: additionalProperties changed from true to false"},

		{edit{file: "cmd/old/main.go"}, "flag: cmd/old: program removed"},
		{edit{manager, `"config"`, `"config-file"`}, "flag: cmd/manager --config: removed"},
		{edit{manager, `"workers", 5`, `"workers", 6`}, "flag: cmd/manager --workers: default changed from 5 to 6"},
		{edit{manager, `Int("port"`, `Duration("port"`}, `flag: cmd/manager --port: type changed from "int" to "duration"`},
		{edit{manager, `plan.Flags().String("prices", "", "list")`, ""}, "flag: cmd/manager plan --prices: removed"},
		{edit{manager, `"watch", "w"`, `"watch", ""`}, "flag: cmd/manager why --watch: short form -w removed"},
		{edit{manager, "root.AddCommand", `why.MarkFlagRequired("prices"); root.AddCommand`}, "flag: cmd/manager why --prices: is now required"},
		{edit{manager, `"plan", "p"`, `"plan"`}, "flag: cmd/manager plan: alias p removed"},
		{edit{manager, `"status"`, `"state"`}, "flag: cmd/manager status: subcommand removed"},
		{edit{provider, `"v"`, `"verbose"`}, "flag: examples/provider --v: removed"},
		{edit{provider, "a:1", "a:2"}, `flag: examples/provider --listen: default changed from "a:1" to "a:2"`},

		{edit{status, `"pods"`, `"count"`}, "JSON output: internal/kubectl.Status.rows[].pods: removed"},
		{edit{status, "map[string]string", "struct{ CPU string }"}, "JSON output: internal/kubectl.Status.rows[].sizes: additionalProperties changed"},
		{edit{status, "Total int", "Total float64"}, `JSON output: internal/kubectl.Status.total: type changed from "integer" to "number"`},
		{edit{status, `"phase"`, `"phase,omitempty"`}, "JSON output: internal/kubectl.Status.rows[].phase: always printed changed from true to false"},
		{edit{status, "Why struct {\n\tSubject string `json:\"subject", "Reason struct {\n\tSubject string `json:\"about"}, "JSON output: internal/kubectl.Why: removed"},
		{edit{simulate, `"launched"`, `"started"`}, "JSON output: internal/simulate.Result.launched: removed"},

		{edit{metricsFile, `"rows"`, `"lines"`}, "metric: drover_rows: removed"},
		{edit{metricsFile, `"queue"`, `"work"`}, "metric: drover_queue_adds_total: removed"},
		{edit{metricsFile, `"phase"`, `"state"`}, "metric: drover_pods: label phase removed"},
		{edit{metricsFile, `"shard"`, `"part"`}, "metric: drover_members: label shard removed"},
		{edit{metricsFile, "Histogram(prometheus.Histogram", "Summary(prometheus.Summary"}, `metric: drover_wait_seconds: type changed from "histogram" to "summary"`},
	}
	r := newRepository(t)
	for _, b := range breaks {
		if b.edit.file != "" {
			r.apply(b.edit)
		}
	}
	text, passed := r.gate()
	if passed {
		t.Error("the gate passed")
	}
	lines := strings.Split(text, "\n")
	for _, b := range breaks {
		if b.want == "" {
			continue
		}
		if i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, b.want) }); i >= 0 {
			lines = slices.Delete(lines, i, i+1)
		} else {
			t.Errorf("not reported: %s", b.want)
		}
	}
	for _, line := range lines {
		if !strings.HasPrefix(line, "  ") && !strings.HasPrefix(line, "incompatible changes since") {
			t.Errorf("also reported: %s", line)
		}
	}
	for _, c := range checks {
		if !strings.Contains(text, c.advice) {
			t.Errorf("the output does not say what to do about %s", c.title)
		}
	}
}

func TestCompatibleChangesPass(t *testing.T) {
	const needs = `type Need struct{ Count int; Base }
type Base struct{ ID string }
type Box[T any] struct{ Value T }
func (n Need) Fits(other *Need) bool { return true }
`
	r := newRepository(t)
	for _, e := range []edit{
		// Types move behind aliases, into an internal package and to another name.
		{lib, needs, "type Need = hidden.Need\ntype Base = hidden.Base\ntype Box[T any] = hidden.Box[T]\n"},
		{"internal/hidden/hidden.go", "func Helper() {}", needs},
		{lib, "type Queue struct {", "type Queue = Store\ntype Store struct {\nMore int"},
		{lib, "func Gone() {}", "func Gone() {}\nfunc Added() {}\nfunc (s *Store) Len() int { return 0 }"},
		{"lib/more/more.go", "", "package more\nconst Name = 1"},

		{proto, "int32 count = 2;", "int32 count = 2 [deprecated = true];\nbool more = 3;"},

		{groups, "gone: {type: string", "more: {type: string, enum: [A]}\n          level: {type: integer, default: 1}\n          gone: {description: old, type: string"},
		{groups, "[name]", "[level]"},
		{groups, "[A, B]", "[A, B, C]"},
		{groups, "maxLength: 63", "maxLength: 64"},
		{groups, `, pattern: "^.+$"`, ""},
		{groups, `self.b"}`, `self.c || self.b"}, {rule: "!has(self.more) || self.b"}`},
		{groups, "  - {name: v0", "  - {name: v2, served: true}\n  - {name: v0"},

		{config, `"address"` + "`", `"address,omitempty"` + "`\nMore bool"},
		{config, "type Offering struct", "func (o *Offering) UnmarshalJSON([]byte) error { return nil }\ntype Offering struct"},
		{config, "Pods  int32 `json:\"pods\"`", "Pods int32 `json:\"-\"`\nMaxPods *float64 `json:\"pods\"`"},

		{values, "sharded: false", "sharded: false, more: 1"},
		{valuesSchema, `"properties": {"sharded"`, `"required": ["more"], "properties": {"more": {"type": "integer"}, "sharded"`},
		{valuesSchema, `{"$ref": "#/$defs/count"}`, `{"type": ["integer", "null"]}`},

		{manager, "root.AddCommand(", `root.Version = "1"; why.Flags().MarkDeprecated("watch", "x"); plan.Hidden = true; root.AddCommand(command("more"), `},
		{manager, `command("status")`, `command("state", "status")`},
		{manager, `root.Flags().String("config", "", "file")`, `root.PersistentFlags().StringP("config", "c", "", "a file")`},
		{provider, "flag.Parse()", `flag.Bool("version", false, ""); flag.Parse()`},

		{status, "type Why struct {", "type explanation struct {\nMore int `json:\"more\"`"},
		{status, "Total int", "Sum int64"},

		{metricsFile, `gauge("pods", "phase")`, `gauge("pods", "zone", "phase"), gauge("more")`},
		{metricsFile, `gauge("rows"), `, ""},
		{metricsFile, "var Members", `func options(name string) prometheus.GaugeOpts {
				return prometheus.GaugeOpts{Name: prometheus.BuildFQName("drover", "", name)}
			}
			func init() {
				for _, m := range []struct{ name, label string }{{"other", "x"}, {"rows", "group"}} {
					prometheus.NewGaugeVec(options(m.name), []string{m.label})
				}
			}
			var Members`},
	} {
		r.apply(e)
	}
	if text, passed := r.gate(); !passed {
		t.Error(text)
	}
}

func TestMovedPackagesAreCompared(t *testing.T) {
	const history = "internal/sharding/history/record.go"
	r := newRepository(t)
	moves := maps.Clone(movedPackages)
	moves["controllers/metrics"] = "internal/metrics" // the gate needs no path for metrics
	for old, today := range moves {
		r.move(today, old)
	}
	r.write(releasedFile, r.commit())
	for old, today := range moves {
		r.move(old, today)
	}
	checks := []string{"file", "JSON output", "metric"}
	r.wantReport(checks, nil)

	r.apply(edit{simulate, `"seed"`, `"start"`})
	r.apply(edit{simulate, `"launched"`, `"started"`})
	r.apply(edit{status, `"pods"`, `"count"`})
	r.apply(edit{history, `"kind"`, `"type"`})
	r.apply(edit{metricsFile, `"rows"`, `"lines"`})
	r.wantReport(checks, []string{
		"file: internal/simulate.Scenario.seed: removed",
		"JSON output: internal/kubectl.Status.rows[].pods: removed",
		"JSON output: internal/sharding/history.Record.kind: removed",
		"JSON output: internal/simulate.Result.launched: removed",
		"metric: drover_rows: removed",
	})
}

func TestAMoveThatTheGateDoesNotKnowFails(t *testing.T) {
	r := newRepository(t)
	r.move("internal/simulate", "internal/simulator")
	r.wantReport([]string{"file", "JSON output"}, []string{
		"file: internal/simulate.Scenario: removed, and no new type has all of its fields",
		"JSON output: internal/simulate.Result: removed, and no new type has all of its fields",
	})

	r.write(releasedFile, r.commit())
	for _, check := range []string{"file", "JSON output"} {
		const want = "the release has no type that matches ^internal/simulate"
		if text, passed := r.gate(check); passed || !strings.Contains(text, want) {
			t.Errorf("check %s after the release: passed: %t, with %q; want %q", check, passed, text, want)
		}
	}
}

func TestARemovedOutputDoesNotHideChangesOfItsParts(t *testing.T) {
	r := newRepository(t)
	r.apply(edit{status, "Rows  []*row `json:\"rows\"`", ""})
	r.apply(edit{status, "type Status", "type Summary"})
	r.apply(edit{status, `"pods"`, `"count"`})
	r.wantReport([]string{"JSON output"}, []string{
		"JSON output: internal/kubectl.Status: removed, and no new type has all of its fields",
		"JSON output: internal/kubectl.row.pods: removed",
	})
}

func TestARemovedPackageDoesNotHideChangesOfTypesThatUsersStillReach(t *testing.T) {
	const moved = "internal/moved/moved.go"
	r := newRepository(t)
	r.move("lib/moved", "internal/moved")
	r.apply(edit{"lib/user/user.go", "lib/moved", "internal/moved"})
	r.apply(edit{moved, "func Unused", "func unused"})
	r.wantReport([]string{"Go"}, []string{"Go: lib/moved: package removed"})

	r.apply(edit{moved, ", Jitter", ""})
	r.wantReport([]string{"Go"}, []string{"Go: lib/moved.Schedule.Jitter: removed", "Go: lib/moved: package removed"})
}

func TestOnlyANewReleaseAcceptsACommittedBreak(t *testing.T) {
	r := newRepository(t)
	r.apply(edit{manager, `"config"`, `"config-file"`})
	commit := r.commit()
	for _, cache := range []string{"empty", "filled"} {
		if text, passed := r.gate("flag"); passed || !strings.Contains(text, "--config: removed") {
			t.Errorf("before the release, with the cache %s: %s", cache, text)
		}
	}
	r.write(releasedFile, commit)
	if text, passed := r.gate("flag"); !passed {
		t.Errorf("after the release: %s", text)
	}
}

func TestGateFailsIfTheReleaseHasNothingToCompare(t *testing.T) {
	r := newRepository(t)
	r.git("rm", "-r", "-q", "cmd", "examples/provider", "internal/metrics", "manifests/chart/crd")
	r.write(releasedFile, r.commit())
	for check, want := range map[string]string{"flag": "no program", "metric": "no metric", "CRD": "no CRD"} {
		if text, passed := r.gate(check); passed || !strings.Contains(text, want) {
			t.Errorf("check %s: passed: %t, with %q; want %q", check, passed, text, want)
		}
	}
}

func TestGateFailsIfItCannotCompare(t *testing.T) {
	for name, c := range map[string]struct {
		edit        edit
		check, want string
	}{
		"short hash":     {edit{releasedFile, "", "abcdef0\n"}, "CRD", `hack/released: "abcdef0": must be the full hash`},
		"missing commit": {edit{releasedFile, "", strings.Repeat("a", 40)}, "CRD", "git fetch --unshallow"},
		"invalid YAML":   {edit{groups, "[gr]", "[gr"}, "CRD", "groups.yaml"},
		"invalid Go":     {edit{lib, "Limit = 1", "Limit = x"}, "Go", "does not compile"},
		"invalid proto":  {edit{proto, "int32", "Unknown"}, "protobuf", "Unknown"},
		"computed name":  {edit{metricsFile, `gauge("rows")`, `gauge(labels[0])`}, "metric", "metrics.go:16:9: labels[0]"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepository(t)
			r.apply(c.edit)
			if text, passed := r.gate(c.check); passed || !strings.Contains(text, c.want) {
				t.Errorf("passed: %t, with %q; want %q", passed, text, c.want)
			}
		})
	}
}

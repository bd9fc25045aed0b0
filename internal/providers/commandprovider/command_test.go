package commandprovider

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/providers/commandprovider/ledger"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if (want == "" && err != nil) || (want != "" && (err == nil || !strings.Contains(err.Error(), want))) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

func file(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(path, []byte(content), 0o700))
	return path
}

func TestAFailedCommandHasItsLastOutput(t *testing.T) {
	for script, want := range map[string]string{
		"echo fine": "",
		"exit 3":    "exit status 3: no output",
		`seq 100000; printf '\377no\npower' >&2; false`: "99999 100000 no power",
	} {
		err := call{program: "/bin/sh", stdin: []byte(script), timeout: time.Hour}.run(t.Context(), nil)
		expectError(t, err, want)
		if err != nil && len(err.Error()) > 1024 {
			t.Errorf("the error has %d bytes", len(err.Error()))
		}
	}
}

func TestACommandThatHangsIsKilled(t *testing.T) {
	err := call{program: "/bin/sh", stdin: []byte("tail -f /dev/null & wait"), timeout: 100 * time.Millisecond}.run(t.Context(), nil)
	expectError(t, err, "/bin/sh: it has not ended within 100ms")
}

func TestValuesReachACommandUnchanged(t *testing.T) {
	const odd = `$(false); "a" 'b'`
	env, stdin, err := valuesOf(ledger.Job{Request: provider.Request{Ref: provider.Ref{ID: "m"}, Template: odd,
		Labels: map[string]string{"a": "b", "k8s.io/late": "c"}, Allocatable: capacity.Resources{corev1.ResourceCPU: 1500},
		Taints: []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}}}, []string{"k8s.io/late"})
	must(t, err)
	var out strings.Builder
	must(t, call{program: file(t, "my script", "#!/bin/sh\ncat; env"), env: env, stdin: stdin, stdout: &out, timeout: time.Hour}.run(t.Context(), nil))
	lines := strings.Split(out.String(), "\n")
	for _, want := range []string{"DROVER_TEMPLATE=" + odd, "DROVER_LABELS=a=b,fleet.lucy.sh/provisioned=m", "DROVER_TAINTS=gpu:NoSchedule", "DROVER_MILLICPU=1500"} {
		if !slices.Contains(lines, want) {
			t.Errorf("the environment lacks %s: %q", want, env)
		}
	}
	var in input
	must(t, json.Unmarshal([]byte(lines[0]), &in))
	if in.Template != odd || in.Labels["k8s.io/late"] != "c" || in.Allocatable["cpu"] != "1500m" {
		t.Errorf("the input is %s", lines[0])
	}
}

func TestTheOutputOfTheListCommand(t *testing.T) {
	listed, err := parseList("\ufeffa small z\r\n\n b\tsmall z host\nc small z host-c k3s://c", "east", nil)
	must(t, err)
	for id, want := range map[string]string{"a": "a command://a", "b": "host command://host", "c": "host-c k3s://c"} {
		if got := listed[id].NodeName + " " + listed[id].ProviderID; got != want || listed[id].Domain != "z" {
			t.Errorf("%s is %+v, want %s", id, listed[id], want)
		}
	}
	var tooMany strings.Builder
	for i := range maxListMachines + 1 {
		fmt.Fprintln(&tooMany, i, "small z")
	}
	for output, want := range map[string]string{
		"a small z\nb":                    `line 2, "b": 1 fields`,
		"ID OFFERING DOMAIN":              `ID "ID"`,
		"a small z Host":                  `NODE "Host"`,
		"a small z\na small z":            "an earlier line",
		strings.Repeat("a ", maxListLine): "8192 bytes: must have at most 4096",
		tooMany.String():                  "at most 50000 machines",
	} {
		_, err := parseList(output, "east", nil)
		expectError(t, err, want)
	}
}

func TestAListWithoutAnEndIsRefused(t *testing.T) {
	p := &Provider{config: Config{List: file(t, "list", "#!/bin/sh\ntrap '' PIPE; yes; tail -f /dev/null"), ListTimeout: time.Hour}, state: &state{}}
	_, err := p.runList(t.Context(), "east")
	expectError(t, err, "it prints more than the limit of 16 MiB")
}

func TestBadSettingsAreNamed(t *testing.T) {
	offerings := func(labels, domain string) string {
		return file(t, "offerings.yaml", "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n"+
			"- {name: a, labels: {"+labels+"}, allocatable: {cpu: '1'}, cost: 1, domains: [{name: "+domain+", stock: 1}]}")
	}
	for want, change := range map[string]func(*Config){
		`--launch "sh -c x"`:                   func(c *Config) { c.Launch = "sh -c x" },
		"--timeout 0s":                         func(c *Config) { c.Timeout = 0 },
		"label node-role.kubernetes.io/worker": func(c *Config) { c.Offerings = offerings("node-role.kubernetes.io/worker: ''", "z") },
		"label topology.kubernetes.io/rack":    func(c *Config) { c.Offerings = offerings("", "z/r") },
		"": func(c *Config) {
			c.Offerings = offerings("", "z/r")
			c.LateLabels = []string{"topology.kubernetes.io/rack"}
		},
		"version 2": func(c *Config) { c.State = filepath.Dir(file(t, "machines.json", `{"version": 2}`)) },
		"machines[0]": func(c *Config) {
			c.State = filepath.Dir(file(t, "machines.json", `{"version": 1, "machines": [null]}`))
		},
	} {
		config := Config{Launch: "true", Terminate: "true", List: "true", Offerings: offerings("", "z"), State: t.TempDir(), Clusters: []string{"east"},
			Timeout: 1, ListTimeout: 1, ListPeriod: 1, Parallel: 1}
		change(&config)
		_, err := New(t.Context(), config, logr.Discard())
		expectError(t, err, want)
	}
}

func TestAStoredStateOpensWhole(t *testing.T) {
	stored, err := os.ReadFile("testdata/version-1/machines.json")
	must(t, err)
	s, err := openState(t.Context(), filepath.Dir(file(t, "machines.json", string(stored))), logr.Discard())
	must(t, err)
	machines, err := s.load()
	must(t, err)
	must(t, s.save(machines))
	if got := string(s.saved) + "\n"; got != string(stored) {
		t.Errorf("it is stored again as\n%s", got)
	}
}

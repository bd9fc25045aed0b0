package main

import (
	"strings"
	"testing"
)

func TestTheOutputIsTextJSONOrHTML(t *testing.T) {
	const scenario = `{until: 1m, offerings: [{name: small, allocatable: {cpu: "2"}, domains: [{name: a, stock: 1}]}], clusters: [{id: a}]}`
	for output, want := range map[string]string{
		"": "At the end, Drover would run 0 nodes ", "json": `{"pending":0,`, "html": "<!DOCTYPE html>", "svg": `--output: "svg": must be json, html, scenario or empty`,
	} {
		var out strings.Builder
		command := newSimulate()
		command.SetArgs([]string{"-f", "-", "--output=" + output})
		command.SetIn(strings.NewReader(scenario))
		command.SetOut(&out)
		if err := command.ExecuteContext(t.Context()); err != nil {
			out.WriteString(err.Error())
		}
		if !strings.HasPrefix(out.String(), want) {
			t.Errorf("-o %s: got %.80q, want it to begin with %q", output, out.String(), want)
		}
	}
}

func TestTheAnswerComesFirstAndNoColumnIsAllZero(t *testing.T) {
	var out strings.Builder
	command := newSimulate()
	command.SetArgs([]string{"-f", "-"})
	command.SetIn(strings.NewReader(sixCores("") + nodePool("base", "m5.2xlarge", "", "") + nodeClass("", "subnets: [{zone: a}]")))
	command.SetOut(&out)
	command.SetErr(&out)
	if err := command.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	const want = `Drover would run 1 node for 0.38 an hour, or 280 a month. No pod is pending.

Nodes by offering:
  1  base-m5-2xlarge-on-demand

Nodes by zone:
  1  a

CLUSTER  NODES  COST/H  LOWEST/H  PEAK  LAUNCHES  TOTAL COST  P50 TO BOUND  MAX
main     1      0.38    0.29      1     1         0.76        60s           60s

CLUSTER  TOTAL LOWEST  POD DAYS
main     0.58          0.50

Workloads: 1 Deployment.
`
	if !strings.HasPrefix(out.String(), want) {
		t.Errorf("got\n%s\nwant it to begin with\n%s", &out, want)
	}
}

func TestAColumnStaysIfOneClusterHasAFigure(t *testing.T) {
	out, _ := simulated(t, `{until: 1m, offerings: [], clusters: [{id: a}, {id: b}], events: [{cluster: b, create: {name: web, `+templateWith(small)+`}}]}`)
	checkContains(t, out, "1 pod is pending", "\nCLUSTER  PENDING\na        0\nb        1\nall      1\n")
}

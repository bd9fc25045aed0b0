package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/base/limited"
)

func checkRefused(t *testing.T, input, want string, args ...string) {
	t.Helper()
	out, problem := simulated(t, input, append(args, "-o", "scenario")...)
	checkContains(t, problem, "error: ", want)
	if out != "" {
		t.Errorf("there is a result despite %s", want)
	}
}

func TestATypoGivesNoPrice(t *testing.T) {
	web := controller("Deployment", "web", "replicas: 2", small)
	checkRefused(t, web+controller("StatefulSet", "db", "replica: 40", small),
		`standard input, line 4: StatefulSet db: unknown field "spec.replica" with the value 40`)
	checkRefused(t, web+controller("StatefullSet", "db", "replicas: 40", small), `line 4: StatefullSet db: kind: "StatefullSet"`)
	checkRefused(t, controller("Deployment", "web", "replicas: 1, replicas: 2", small), `duplicate field "spec.replicas"`)
}

func TestAFlagAdmitsFilesOfANewerKubernetes(t *testing.T) {
	newer := controller("Deployment", "web", "replicas: 2, novel: true", small) + manifest("apps/v1", "Novelty", "n", "") +
		strings.Replace(controller("StatefulSet", "db", "", small), "apps/v1", "apps/v2", 1)
	checkRefused(t, newer, "--validate=warn")
	out, remarks := simulated(t, newer, "--validate=warn")
	checkContains(t, remarks+out, `unknown field "spec.novel"`, `kind: "Novelty"`, "Workloads: 1 Deployment, 1 StatefulSet.", "No pod is pending")
}

func TestALongQuantityIsRefusedWhereverItStands(t *testing.T) {
	const limit = `"1e-999999999": a quantity may have at most 100 digits, and its exponent at most two`
	const long = `"1e-999999999"`
	limitRange := manifest("v1", "LimitRange", "l", "spec: {limits: [{type: Container, default: {cpu: "+long+"}}]}")
	inCluster := func(fields string) string { return strings.Replace(onePod, "id: a", "id: a, "+fields, 1) }
	for _, input := range []string{
		strings.Replace(controller("Deployment", "web", "", small), "100m", long, 1),
		controller("Deployment", "web", "", small) + limitRange,
		strings.Replace(jobSet("", ""), "gpu: 8", "gpu: "+long, 1),
		strings.Replace(onePod, "100m", long, 1),
		strings.Replace(onePod, "name: m,", "name: m, devices: [{driver: d, devices: [{name: d, capacity: {memory: {value: "+long+"}}}]}],", 1),
		inCluster("staticNodes: [{count: 1, allocatable: {cpu: " + long + "}}]"),
		inCluster("objects: [{apiVersion: v1, kind: PersistentVolume, metadata: {name: v}, spec: {capacity: {storage: " + long + "}}}]"),
	} {
		checkRefused(t, input, limit)
	}
	checkRefused(t, strings.Replace(onePod, `"2"`, long, 1), "its exponent at most two")
}

func TestAFileAboveItsLimitIsRefused(t *testing.T) {
	large := filepath.Join(writeFiles(t, map[string]string{"large.yaml": ""}), "large.yaml")
	if err := os.Truncate(large, int64(limited.File)+1); err != nil {
		t.Fatal(err)
	}
	const want = "large.yaml: the input is larger than the limit of 64 MiB"
	checkRefused(t, controller("Deployment", "web", "", small), want, "--prices", large)
	checkRefused(t, "", "large.yaml, line 1: the YAML document is larger than the limit of 64 MiB", "-f", large)
	for _, args := range [][]string{{"--node-class", large}, {"--from", "file", "-f", large}} {
		command := newOfferings()
		command.SetArgs(append(args, "--url", ""))
		checkContains(t, fmt.Sprint(command.ExecuteContext(t.Context())), want)
	}
}

func TestTheJSONNamesReferencesToMissingObjects(t *testing.T) {
	scaled := func(name string) string {
		return manifest("autoscaling/v2", "HorizontalPodAutoscaler", "h",
			"spec: {minReplicas: 4, maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: "+name+"}}")
	}
	out, remarks := simulated(t, controller("Deployment", "web", "", small+"runtimeClassName: kata")+scaled("wbe"), "-o", "json")
	checkContains(t, remarks, "default/h scales Deployment default/wbe")
	checkContains(t, out, `"unresolvedReferences":[`, "default/h scales Deployment default/wbe", "no node selector: kata")
	out, remarks = simulated(t, controller("Deployment", "web", "", small)+scaled("web"), "-o", "json")
	if out == "" || strings.Contains(out, "unresolved") {
		t.Errorf("got %.200s%s, want a result without unresolved references", out, remarks)
	}
}

func TestTheOfferingsOfAScenarioNeedNoQuotes(t *testing.T) {
	want, _ := simulated(t, onePod, "-o", "json")
	if got, problem := simulated(t, strings.Replace(onePod, `"2"`, "2", 1), "-o", "json"); got == "" || got != want {
		t.Errorf("got %.200s%s, want the same result as with quotes", got, problem)
	}
}

func TestAValueThatDoesNotFitIsRefusedAsItWasWritten(t *testing.T) {
	web := controller("Deployment", "web", "", small)
	checkRefused(t, strings.Replace(web, "100m", `"1e30"`, 1), `requests[cpu]: Invalid value: "1e30"`)
	checkRefused(t, strings.Replace(web, "100m", "1e30", 1), `30": is too large`)
	checkRefused(t, strings.Replace(web, "cpu: 100m", "memory: 16Ei", 1), `requests[memory]: Invalid value: "16Ei"`)
	checkRefused(t, strings.Replace(onePod, "100m", "20P", 1), `Invalid value: "20P"`)
	square := strings.NewReplacer("replicas: 2", "replicas: 65536", "parallelism: 3, completions: 2", "parallelism: 65536")
	checkRefused(t, square.Replace(jobSet("", "")), "with its 4294967296 pods of workers")
	claim := manifest("v1", "PersistentVolumeClaim", "c", "spec: {resources: {requests: {storage: 8Ei}}}")
	out, problem := simulated(t, claim+strings.Replace(web, "requests:", "limits: {cpu: 20P}, requests:", 1), "-o", "scenario")
	checkContains(t, out+problem, "until: 2h")
}

func TestARemovedVersionGivesNoPriceUnlessHelmFellBackToIt(t *testing.T) {
	web := controller("Deployment", "web", "", small)
	checkRefused(t, strings.Replace(web, "apps/v1", "extensions/v1beta1", 1), "the kind Deployment is only in apps/v1")
	budget := manifest("policy/v1beta1", "PodDisruptionBudget", "b", "spec: {maxUnavailable: 1}")
	checkRefused(t, web+budget, "is only in policy/v1")
	out, problem := simulated(t, "---\n# Source: shop/templates/all.yaml\n"+web+budget, "-o", "scenario")
	checkContains(t, out+problem, "kind: PodDisruptionBudget")
}

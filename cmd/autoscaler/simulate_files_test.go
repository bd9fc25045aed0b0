package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func writeFiles(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestAFolderStandsForItsYAMLAndJSONFiles(t *testing.T) {
	dir := writeFiles(t, map[string]string{
		"web.yaml": controller("Deployment", "web", "", small), "api.yml": controller("Deployment", "api", "", small), "README.md": "notes",
		"pod.json":    `{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {"containers": [{"name": "c"}]}}`,
		"old/db.yaml": controller("Deployment", "db", "", small),
	})
	_, remarks := simulated(t, "", "-f", dir, "-o", "scenario")
	checkContains(t, remarks, "Workloads: 2 Deployments, 1 Pod.", "are not read: old.")
	_, problem := simulated(t, "", "-f", writeFiles(t, map[string]string{"README.md": "notes"}))
	checkContains(t, problem, "has no file that ends with .json, .yaml, .yml")
}

func TestEachDocumentOfAPriceListIsReadOrNamed(t *testing.T) {
	list := func(name string, cores int) string {
		return fmt.Sprintf("{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: "+
			"[{name: %s, allocatable: {cpu: '%d'}, cost: 1, domains: [{name: a, stock: 9}]}]}\n", name, cores)
	}
	app := controller("Deployment", "web", "", "containers: [{name: c, resources: {requests: {cpu: 8}}}]")
	repeated := "{apiVersion: v1, kind: List, items: [" + strings.Replace(list("large", 16), "cost: 1", "cost: 1, cost: 2", 1) + "]}"
	for second, want := range map[string]string{
		list("large", 16): "No pod is pending",
		list("small", 16): `line 3: offerings[0].name: "small": an earlier list has it, too`,
		strings.Replace(list("large", 16), "cost", "costs", 1): `prices.yaml, line 3: unknown field "offerings[0].costs"`,
		"a: b: c":       "prices.yaml, line 3: yaml: mapping values are not allowed",
		"offerings: []": "prices.yaml, line 3: the document has no kind",
		strings.Replace(list("large", 16), "OfferingList", "OfferingsList", 1): `line 3: OfferingsList: kind: "OfferingsList"`,
		repeated:                         `duplicate field "offerings[0].cost"`,
		"{apiVersion: v1, kind: Secret}": "other objects are ignored: 1 Secret",
	} {
		dir := writeFiles(t, map[string]string{"prices.yaml": list("small", 4) + "---\n" + second})
		out, remarks := simulated(t, app, "--prices", filepath.Join(dir, "prices.yaml"))
		checkContains(t, out+remarks, want)
	}
}

func TestTheTitleOfAPriceListEndsWithOneFullStop(t *testing.T) {
	const prices = `# Our prices.
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings: [{name: cpu, allocatable: {cpu: "16", memory: 64Gi}, cost: 0.7, domains: [{name: a, stock: 10}]}]
`
	dir := writeFiles(t, map[string]string{"prices.yaml": prices})
	_, remarks := simulated(t, controller("Deployment", "web", "", small), "--prices", filepath.Join(dir, "prices.yaml"))
	checkContains(t, remarks, "Prices: Our prices.\n")
}

func TestTheReasonOfAGPUPodWithoutATolerationNamesTheTaint(t *testing.T) {
	const scenario = `
until: 10m
offerings:
- {name: cpu, allocatable: {cpu: "16"}, cost: 0.7, domains: [{name: a, stock: 10}]}
- {name: gpu, allocatable: {cpu: "16", nvidia.com/gpu: "1"}, taints: [{key: dedicated, value: ml, effect: NoSchedule}], cost: 3, domains: [{name: a, stock: 10}]}
clusters: [{id: main}]
events:
- {cluster: main, create: {name: train, template: {spec: {containers: [{name: c, resources: {limits: {nvidia.com/gpu: "1"}}}]}}}}
`
	out, _ := simulated(t, scenario)
	checkContains(t, out, "the taint dedicated=ml:NoSchedule of gpu")
}

const reservedAndForgotten = `{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [
  {name: reserved, allocatable: {cpu: "8"}, cost: 1, prepaid: true, domains: [{name: a}, {name: b, stock: 1}]},
  {name: cloud, allocatable: {cpu: "8"}, cost: 1, stockUnknown: true, domains: [{name: a}]},
  {name: forgotten, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a}]}]}`

func TestAnOfferingsFileAmongTheManifestsGivesNoOtherPrices(t *testing.T) {
	dir := writeFiles(t, map[string]string{"offerings.yaml": reservedAndForgotten})
	offerings := filepath.Join(dir, "offerings.yaml")
	web := controller("Deployment", "web", "", small)
	checkRefused(t, web, "offerings.yaml, line 1: OfferingList: pass an offerings file with --prices", "-f", offerings)
	out, remarks := simulated(t, web, "-f", dir, "--prices", offerings)
	checkContains(t, out+remarks, "1  reserved", "Other kinds are ignored: 1 OfferingList.")
}

func TestRemarksNameTheOfferingsThatThePriceLeavesOut(t *testing.T) {
	dir := writeFiles(t, map[string]string{"offerings.yaml": reservedAndForgotten})
	_, remarks := simulated(t, controller("Deployment", "web", "", small), "--prices", filepath.Join(dir, "offerings.yaml"))
	checkContains(t, remarks, "neither a stock nor stockUnknown: forgotten.", "prepaid offerings are not in the price: reserved.")
}

func TestAnOfferingOfTheCapacityTypeReservedIsPrepaid(t *testing.T) {
	dir := writeFiles(t, map[string]string{"offerings.yaml": `{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [
  {name: booked, labels: {karpenter.sh/capacity-type: reserved}, allocatable: {cpu: "8"}, cost: 1, domains: [{name: a, stock: 1}]},
  {name: cloud, labels: {karpenter.sh/capacity-type: on-demand}, allocatable: {cpu: "8"}, cost: 0.2, domains: [{name: a, stock: 1}]}]}`})
	out, remarks := simulated(t, controller("Deployment", "web", "", small), "--prices", filepath.Join(dir, "offerings.yaml"))
	checkContains(t, out+remarks, "1  booked", "prepaid offerings are not in the price: booked.")
}

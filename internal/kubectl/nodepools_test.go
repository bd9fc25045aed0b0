package kubectl

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/base/inputs"
)

func TestAllFormsOfAFileGiveTheSamePlan(t *testing.T) {
	c := clusterOf(t, yamlNode("a", ""), yamlPod("w", "a", "ReplicaSet", "", ""))
	plain := yamlPool("", "")
	var items []string
	for document := range strings.SplitSeq(plain, "---\n") {
		item, err := yaml.YAMLToJSON([]byte(document))
		if err != nil {
			t.Fatal(err)
		}
		items = append(items, string(item))
	}
	untypedPool := strings.NewReplacer(`"apiVersion":"karpenter.sh/v1",`, "", `"kind":"NodePool",`, "").Replace(items[0])
	want := c.run("plan", "--prices=aws", poolFile(t, plain))
	wantLines(t, want, "The NodePools are only in files")
	for name, text := range map[string]string{
		"from Helm":         "Pulled: example.com/a:1\n---\n" + plain,
		"concatenated JSON": "\ufeff" + strings.Join(items, "\r\n"),
		"a typed list":      "{apiVersion: karpenter.sh/v1, kind: NodePoolList, items: [" + untypedPool + "]}\n---\n" + items[1],
	} {
		if got := c.run("plan", "--prices=aws", poolFile(t, text)); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
	}
	among := poolFile(t, "{apiVersion: example.com/v1, kind: Pool, any: 1}\n---\n"+plain)
	for _, flag := range []string{among, strings.TrimSuffix(among, "/pools.yaml")} {
		wantLines(t, c.run("plan", "--prices=aws", flag), "The NodePools are only in files", "other objects are ignored: 1 Pool")
	}
	wantLines(t, c.run("plan", "--prices=aws", poolFile(t, "items: ["+strings.Join(items, ",")+"]")), "its end may be missing")
	wantLines(t, c.run("plan", "--prices=aws", poolFile(t, "{apiVersion: v1, kind: Secret}")), "pools.yaml has no NodePool and no EC2NodeClass; found: 1 Secret")
}

func TestAPlanRefusesMistakesInFilesButNotInTheCluster(t *testing.T) {
	c := clusterOf(t, yamlNode("a", ""), yamlPod("w", "a", "ReplicaSet", "", ""))
	misspelt := yamlPool("", "limit: 5")
	const unknown = `NodePool p: unknown field "spec.limit" with the value 5`
	for text, want := range map[string]string{
		misspelt:                           unknown,
		yamlPool("", "limits: {cpus: 10}"): `NodePool p: spec.limits[cpus]: Invalid value: "cpus"`,
		yamlPool("", "limits: {cpu: '1e-999999999'}"):                 `spec.limits.cpu: Invalid value: "1e-999999999": a quantity may have`,
		strings.Replace(yamlPool("", ""), "NodePool", "Nodepool", 1):  `kind: "Nodepool": check its capital letters`,
		strings.Replace(yamlPool("", ""), "amiFamily", "amiFamly", 1): `EC2NodeClass default: unknown field "spec.amiFamly"`,
		"replicas: 1\n---\n" + yamlPool("", ""):                       "pools.yaml, line 1: the document has no kind",
	} {
		got := c.run("plan", "--prices=aws", poolFile(t, text))
		if !strings.Contains(got, want) || strings.Contains(got, "The NodePools are only in files") {
			t.Errorf("got %s, want only an error with %s", got, want)
		}
	}
	wantLines(t, c.run("plan", "--prices=aws", "--validate=ignore", poolFile(t, misspelt)), "The NodePools are only in files")
	live := clusterOf(t, append(strings.Split(misspelt, "---\n"), yamlNode("a", ""), yamlPod("w", "a", "ReplicaSet", "", ""))...)
	wantLines(t, live.run("plan", "--prices=aws"), "Drover plans without it")
}

func TestAPriceListMayBeAmongOtherKinds(t *testing.T) {
	const list = "{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [{name: a, allocatable: {cpu: '1'}, cost: 1, " +
		"domains: [{name: z, stock: 1}]}]}\n"
	p, err := parsePrices("mine.yaml", []byte("\ufeff---\r\n# My prices\rapiVersion: v1\r\nkind: Secret\r\n---\r\n"+list), inputs.Reader{})
	if err != nil || p.title != "My prices" || len(p.offerings) != 1 {
		t.Errorf("got %+v and the error %v, want the title and one offering", p, err)
	}
	_, err = parsePrices("mine.yaml", []byte(list+"---\n"+list), inputs.Reader{})
	if err == nil || !strings.Contains(err.Error(), "mine.yaml, line 3") {
		t.Errorf("got the error %v, want one for the list that repeats an offering", err)
	}
}

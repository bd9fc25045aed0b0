package kubectl

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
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
	among := poolFile(t, "replicas: 1\n---\nkind: Nodepool\n---\n"+plain)
	for _, flag := range []string{among, strings.TrimSuffix(among, "/pools.yaml")} {
		wantLines(t, c.run("plan", "--prices=aws", flag), "The NodePools are only in files", "pools.yaml, line 1: the object has no kind",
			"other objects are ignored: 1 Nodepool")
	}
	wantLines(t, c.run("plan", "--prices=aws", poolFile(t, "items: ["+strings.Join(items, ",")+"]")), "its end may be missing")
	wantLines(t, c.run("plan", "--prices=aws", poolFile(t, "kind: Secret")), "pools.yaml has no NodePool and no EC2NodeClass; found: 1 Secret")
}

func TestAPriceListMayBeAmongOtherKinds(t *testing.T) {
	const list = "{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [{name: a, allocatable: {cpu: '1'}, cost: 1, " +
		"domains: [{name: z, stock: 1}]}]}\n"
	p, err := parsePrices("mine.yaml", []byte("\ufeff# My prices\r\nkind: Secret\r\n---\r\n"+list))
	if err != nil || p.title != "My prices" || len(p.offerings) != 1 {
		t.Errorf("got %+v and the error %v, want the title and one offering", p, err)
	}
	p, err = parsePrices("mine.yaml", []byte(list+"---\n"+list))
	if err != nil {
		t.Fatal(err)
	}
	wantLines(t, strings.Join(p.doubts(), "\n"), "only the first document is used")
}

package simulate

import (
	"encoding/json"
	"html"
	"regexp"
	"strings"
	"testing"
)

// twoClusters has four pods in the cluster east, which wait five minutes for two nodes. One node is interrupted near the end.
const twoClusters = `
until: 100m
offerings: [{name: small, allocatable: {cpu: "2"}, cost: 1, domains: [{name: a, stock: 3}]}]
nodes: [{offering: "", register: 5m}]
clusters: [{id: east}, {id: west}]
events:
- {cluster: east, create: {name: web, replicas: 4, template: {spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 80m, cluster: east, interrupt: {offering: small, count: 1, notice: 10m}}
`

func pageOf(t *testing.T, title string, change func(*Scenario), after func(*Result) *Result) string {
	t.Helper()
	scenario, err := Parse([]byte(twoClusters))
	if err != nil {
		t.Fatal(err)
	}
	change(scenario)
	result, err := Run(t.Context(), scenario)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := after(result).WriteHTML(&out, title); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestThePagePlotsAllClustersAndEach(t *testing.T) {
	text := pageOf(t, "", func(*Scenario) {}, func(r *Result) *Result { return r })
	// An interval of 15 s is 2.5 wide. Each shape is there for all clusters, and for east.
	for what, shape := range map[string]string{
		"four pods that wait for five minutes": `class="bars waiting" d="M0 1000V0H52.5V1000Z`,
		"two evictions during the notice":      `class="bars evictions" d="M8[0-9.]+ 1000V0H8[0-9.]+V1000Z"`,
		"a bound of 2, on an axis of 3":        `class="line bound" d="M0 [0-9.]+H2.5V333.3H`,
	} {
		if n := len(regexp.MustCompile(shape).FindAllString(text, -1)); n != 2 {
			t.Errorf("%s: plotted %d times, want 2 in\n%s", what, n, text)
		}
	}
	if n := strings.Count(text, "<svg"); n != 12 {
		t.Errorf("%d plots, want four for each cluster and for all", n)
	}
	if loads := regexp.MustCompile(`<script|<link|<img|src=|url\(|@import|href="[^#]`).FindString(text); loads != "" {
		t.Errorf("the page has %q", loads)
	}
}

func TestNamesStayTextOnThePage(t *testing.T) {
	markup := func(name string) string { return `"><em>` + name + `&lt;` }
	// Parse refuses most of these names, but a program can make a Scenario without it.
	text := pageOf(t, markup("title"), func(s *Scenario) {
		s.Clusters[0].ID = markup("cluster")
		s.Events = s.Events[:1]
		s.Events[0].Cluster = markup("cluster")
		s.Events[0].Create.Name = markup("workload")
	}, func(r *Result) *Result {
		r.Offerings[markup("offering")] = 1
		r.Zones[markup("zone")] = 1
		r.PendingReasons[markup("reason")] = 1
		return r
	})
	if strings.Contains(text, "<em>") {
		t.Errorf("a name has become markup in\n%s", text)
	}
	for _, name := range []string{"title", "offering", "zone", "cluster", "reason"} {
		if !strings.Contains(html.UnescapeString(text), markup(name)) {
			t.Errorf("the %s is not on the page as text", name)
		}
	}
}

func TestAResultFromJSONHasAPageWithoutPlots(t *testing.T) {
	text := pageOf(t, "", func(*Scenario) {}, func(r *Result) (read *Result) {
		data, err := json.Marshal(r)
		if err == nil {
			err = json.Unmarshal(data, &read)
		}
		if err != nil {
			t.Fatal(err)
		}
		return read
	})
	if strings.Contains(text, "<svg") || !strings.Contains(text, "<dt>Evictions</dt><dd>2</dd>") {
		t.Errorf("want figures and no plots in\n%s", text)
	}
}

package plot

import (
	"encoding/xml"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/drover-sh/drover/bench/internal/churn"
)

var (
	cheap = Point{Side: churn.Side{Name: churn.Karpenter, Settings: churn.Thrifty}, Bill: 3, Evictions: 500}
	calm  = Point{Side: churn.Side{Name: churn.Drover, Settings: churn.Defaults}, Bill: 4}
)

func TestARunKeepsOnlyOtherSidesOfTheSameLoadSeedAndLength(t *testing.T) {
	later := Run{Load: "rules", Points: []Point{calm}}
	others := []Point{cheap}
	for name, c := range map[string]struct {
		earlier Run
		want    []Run
	}{
		"another side":   {Run{Load: "rules", Points: others}, []Run{{Load: "rules", Points: []Point{cheap, calm}}}},
		"the same side":  {Run{Load: "rules", Points: []Point{{Side: calm.Side}}}, []Run{later}},
		"another seed":   {Run{Load: "rules", Seed: 2, Points: others}, []Run{later}},
		"another length": {Run{Load: "rules", Minutes: 2, Points: others}, []Run{later}},
		"another load":   {Run{Load: "plain", Points: others}, []Run{{Load: "plain", Points: others}, later}},
	} {
		dir := t.TempDir()
		for _, run := range []Run{c.earlier, later} {
			if err := run.Save(dir); err != nil {
				t.Fatal(err)
			}
		}
		got, err := ReadRuns(dir)
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v and error %v, want %v", name, got, err, c.want)
		}
	}
}

func TestAnAxisIncludesItsValuesWithFewRoundTicks(t *testing.T) {
	for _, c := range []struct {
		low, high float64
		want      []float64
	}{
		{0, 0, []float64{0, 1}},
		{0, 651, []float64{0, 200, 400, 600, 800}},
		{301, 318, []float64{300, 305, 310, 315, 320}},
	} {
		if got := newAxis(c.low, c.high, 1).ticks(); !slices.Equal(got, c.want) {
			t.Errorf("%v to %v: got %v, want %v", c.low, c.high, got, c.want)
		}
	}
}

func TestEachLoadHasAPanelAndEachSideIsInTheLegendOnce(t *testing.T) {
	svg, err := SVG([]Run{{Load: "a & b", Points: []Point{cheap}}, {Load: "c", Points: []Point{cheap, calm}}})
	if err != nil {
		t.Fatal(err)
	}
	var got struct {
		Panels []struct{} `xml:"g"`
		Legend []string   `xml:"text"`
	}
	if err := xml.Unmarshal(svg, &got); err != nil {
		t.Fatal(err)
	}
	if want := []string{"defaults", "drover", "thrifty", "karpenter"}; len(got.Panels) != 2 || !slices.Equal(got.Legend, want) {
		t.Errorf("got %+v, want two panels and the legend %v", got, want)
	}
}

func TestEvictionsGrowToTheRightAndBillsUpwards(t *testing.T) {
	svg, err := SVG([]Run{{Points: []Point{cheap, calm}}})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"karpenter thrifty" d="M270 244m`, `"drover defaults" d="M72 74m`} {
		if !strings.Contains(string(svg), want) {
			t.Errorf("want %s in\n%s", want, svg)
		}
	}
}

func TestRunsThatCannotBeDrawnAreRefused(t *testing.T) {
	for name, runs := range map[string][]Run{
		"no runs":         nil,
		"no sides":        {{Load: "plain"}},
		"an unknown side": {{Points: []Point{{Side: churn.Side{Name: "other"}}}}},
	} {
		if _, err := SVG(runs); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}

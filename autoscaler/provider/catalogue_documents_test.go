package provider

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	"k8s.io/utils/clock"
)

func TestASecondDocumentOfOfferingsIsLoggedAndNotUsed(t *testing.T) {
	const list = "{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [{name: a, allocatable: {cpu: '1'}, domains: [{name: z, stock: 1}]}]}\n"
	path := filepath.Join(t.TempDir(), "offerings.yaml")
	if err := os.WriteFile(path, []byte(list+"---\n"+strings.Replace(list, "name: a", "name: b", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	logged := ""
	catalogue, err := ReadCatalogue(path, clock.RealClock{}, funcr.New(func(_, line string) { logged += line }, funcr.Options{}))
	if err != nil {
		t.Fatal(err)
	}
	if got := catalogue.Offerings(); len(got) != 1 || got[0].Name != "a" {
		t.Errorf("got %v, want only the offering a", got)
	}
	if !strings.Contains(logged, "a second document starts in line 3") || !strings.Contains(logged, path) {
		t.Errorf("the log has %q, want the file and the line", logged)
	}
}

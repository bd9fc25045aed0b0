package provider

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"k8s.io/utils/clock"
)

// writeLists writes one document for each name, with an offering of that name.
func writeLists(t *testing.T, path string, names ...string) {
	t.Helper()
	var lists []string
	for _, name := range names {
		lists = append(lists, "{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [{name: "+name+
			", allocatable: {cpu: '1'}, domains: [{name: z, stock: 1}]}]}\n")
	}
	if err := os.WriteFile(path, []byte(strings.Join(lists, "---\n")), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestASecondDocumentOfOfferingsIsAnErrorAtTheStart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "offerings.yaml")
	writeLists(t, path, "a", "b")
	want := path + ": line 3: a second YAML document"
	if _, err := ReadCatalogue(path, clock.RealClock{}, logr.Discard()); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

func TestTheLastValidOfferingsStayIfTheFileGetsASecondDocument(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "offerings.yaml")
		writeLists(t, path, "a")
		logged := make(chan string)
		catalogue, err := ReadCatalogue(path, clock.RealClock{}, funcr.New(func(_, line string) { logged <- line }, funcr.Options{}))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		go catalogue.Run(ctx, func() {})
		expect := func(message, offering string) {
			t.Helper()
			if line := <-logged; !strings.Contains(line, message) {
				t.Errorf("the log has %q, want %q", line, message)
			}
			if got := catalogue.Offerings(); len(got) != 1 || got[0].Name != offering {
				t.Errorf("got %v, want only the offering %s", got, offering)
			}
		}
		writeLists(t, path, "b", "c")
		expect(path+": line 3: a second YAML document", "a")
		writeLists(t, path, "b")
		expect("Reloaded the offerings", "b")
	})
}

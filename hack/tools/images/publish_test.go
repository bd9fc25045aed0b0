package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

func randomImage(t *testing.T) v1.Image {
	t.Helper()
	image, err := random.Image(16, 1)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

func randomImages(t *testing.T) imageSet {
	images := imageSet{}
	for _, program := range programs {
		images[program] = []v1.Image{randomImage(t), randomImage(t)}
	}
	return images
}

// publishedTag returns the tag that the chart gets. It checks that the archive has that tag.
func publishedTag(t *testing.T, images imageSet, flag string) string {
	t.Helper()
	o := options{dir: t.TempDir(), chart: t.TempDir(), tag: flag, architectures: architectures}
	if err := o.publish(t.Context(), images, io.Discard); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(o.chart, tagFile))
	if err != nil {
		t.Fatal(err)
	}
	tag, err := name.NewTag("drover-manager:" + strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tarball.ImageFromPath(filepath.Join(o.dir, "drover-arm64.tar"), &tag); err != nil {
		t.Error(err)
	}
	return tag.TagStr()
}

func TestTheTagChangesWithEachImageUnlessItIsGiven(t *testing.T) {
	images := randomImages(t)
	last := publishedTag(t, images, "")
	if again := publishedTag(t, images, ""); again != last {
		t.Errorf("the same images have the tags %s and %s", last, again)
	}
	for _, program := range programs {
		for i, arch := range architectures {
			images[program][i] = randomImage(t)
			tag := publishedTag(t, images, "")
			if tag == last {
				t.Errorf("another %s for %s has the same tag %s", program, arch, tag)
			}
			last = tag
		}
	}
	if got := publishedTag(t, images, "v2"); got != "v2" {
		t.Errorf("got the tag %s, want v2", got)
	}
}

func TestAFailedPushLeavesTheChartAlone(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	o := options{dir: t.TempDir(), chart: t.TempDir(), push: strings.TrimPrefix(server.URL, "http://"), architectures: architectures}
	if err := o.publish(t.Context(), randomImages(t), io.Discard); err == nil {
		t.Error("the push has succeeded")
	}
	if _, err := os.Stat(filepath.Join(o.chart, tagFile)); !os.IsNotExist(err) {
		t.Errorf("the chart has a tag: %v", err)
	}
}

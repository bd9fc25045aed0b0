package main

import (
	"archive/tar"
	"bytes"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/spdx/tools-golang/json"
)

// program returns a copy of the test binary, which has build information.
func program(t *testing.T) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(self)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "drover-manager")
	if err := os.WriteFile(path, data, 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

func image(t *testing.T, path, arch string) (v1.Image, []byte) {
	t.Helper()
	image, err := imageOf(arch, path)
	if err != nil {
		t.Fatal(err)
	}
	sbom, err := os.ReadFile(path + sbomSuffix)
	if err != nil {
		t.Fatal(err)
	}
	return image, sbom
}

func TestArchiveContainsProgramAndSBOM(t *testing.T) {
	built, sbom := image(t, program(t), "arm64")
	archive := filepath.Join(t.TempDir(), "a.tar")
	if err := writeArchive(archive, []tagged{{built, "drover-manager:v1"}, {built, "drover-other:v1"}}); err != nil {
		t.Fatal(err)
	}
	tag, err := name.NewTag("drover-manager:v1")
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := tarball.ImageFromPath(archive, &tag)
	if err != nil {
		t.Fatal(err)
	}
	config, err := loaded.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	if config.OS != "linux" || config.Architecture != "arm64" || config.Config.User != "65532:65532" ||
		!slices.Equal(config.Config.Entrypoint, []string{"/drover-manager"}) {
		t.Errorf("configuration %+v", config)
	}
	content := mutate.Extract(loaded)
	defer content.Close()
	files := map[string]int64{}
	for r := tar.NewReader(content); ; {
		h, err := r.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		files[h.Name] = h.Mode
		if strings.HasSuffix(h.Name, ".json") {
			if data, err := io.ReadAll(r); err != nil || !bytes.Equal(data, sbom) {
				t.Errorf("%s is not the SBOM: %v", h.Name, err)
			}
		}
	}
	if len(files) != 2 || files["drover-manager"] != 0o755 || files["drover-manager.spdx.json"] != 0o644 {
		t.Errorf("files %v", files)
	}
}

func TestTheSchedulersImageHasOneForEachVersion(t *testing.T) {
	next, err := readVersions("../../next")
	if err != nil {
		t.Fatal(err)
	}
	var paths []string
	for _, b := range binariesOf("scheduler", next) {
		path := filepath.Join(t.TempDir(), b.name)
		if err := os.Rename(program(t), path); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	built, err := imageOf("amd64", paths...)
	if err != nil {
		t.Fatal(err)
	}
	if config, err := built.ConfigFile(); err != nil || !slices.Equal(config.Config.Entrypoint, []string{"/drover-scheduler"}) {
		t.Errorf("configuration %+v, %v", config, err)
	}
	content := mutate.Extract(built)
	defer content.Close()
	var got []string
	r := tar.NewReader(content)
	for h, err := r.Next(); err == nil; h, err = r.Next() {
		got = append(got, h.Name)
	}
	want := []string{"drover-scheduler", "drover-scheduler.spdx.json", "drover-scheduler-1.37", "drover-scheduler-1.37.spdx.json"}
	if !slices.Equal(got, want) {
		t.Errorf("files %q, want %q", got, want)
	}
}

func TestArchivesAreReproducible(t *testing.T) {
	path := program(t)
	var archives [2][]byte
	for i := range archives {
		built, _ := image(t, path, "amd64")
		archive := filepath.Join(t.TempDir(), "a.tar")
		if err := writeArchive(archive, []tagged{{built, "a:v1"}, {built, "b:v1"}}); err != nil {
			t.Fatal(err)
		}
		var err error
		if archives[i], err = os.ReadFile(archive); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(archives[0], archives[1]) {
		t.Error("two archives of one program differ")
	}
}

func TestSBOMHasAllModules(t *testing.T) {
	_, sbom := image(t, program(t), "amd64")
	document, err := json.Read(bytes.NewReader(sbom))
	if err != nil {
		t.Fatal(err)
	}
	contained := map[string]bool{}
	for _, r := range document.Relationships {
		contained[string(r.RefB.ElementRefID)] = true
	}
	purls := map[string]bool{}
	for _, p := range document.Packages {
		if !contained[string(p.PackageSPDXIdentifier)] {
			t.Errorf("nothing refers to package %s", p.PackageName)
		}
		purl, _, _ := strings.Cut(p.PackageExternalReferences[0].Locator, "@")
		purls[purl] = true
	}
	for _, want := range []string{"pkg:golang/stdlib", "pkg:golang/github.com/google/go-containerregistry"} {
		if !purls[want] {
			t.Errorf("%s is missing in %v", want, purls)
		}
	}
}

func TestPushedImageHasBothArchitectures(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	path := program(t)
	var images []v1.Image
	for _, arch := range architectures {
		built, _ := image(t, path, arch)
		images = append(images, built)
	}
	pushed, err := pushImages(t.Context(), strings.TrimPrefix(server.URL, "http://")+"/drover/drover-manager:v1", images)
	if err != nil {
		t.Fatal(err)
	}
	ref, err := name.ParseReference(pushed)
	if err != nil {
		t.Fatal(err)
	}
	for _, arch := range architectures {
		got, err := remote.Image(ref, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: arch}))
		if err != nil {
			t.Fatal(err)
		}
		config, err := got.ConfigFile()
		if err != nil {
			t.Fatal(err)
		}
		if config.Architecture != arch {
			t.Errorf("asked for %s, got %s", arch, config.Architecture)
		}
	}
}

func TestTheTagIsTheVersionUnlessItIsLatest(t *testing.T) {
	t.Chdir("../../..")
	for tag, isVersion := range map[string]bool{"v2": true, latest: false} {
		flags, err := linkerFlags(t.Context(), tag)
		if err != nil || strings.Contains(flags, ".linkedVersion="+tag+" ") != isVersion {
			t.Errorf("tag %s: flags %q, %v", tag, flags, err)
		}
	}
	if _, err := linkerFlags(t.Context(), "v 2"); err == nil || !strings.Contains(err.Error(), `"v 2"`) {
		t.Errorf("a tag with a space: error %v, want one with the tag", err)
	}
}

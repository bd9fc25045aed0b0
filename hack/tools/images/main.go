// Command images builds a container image for each of Drover's programs, without a container engine. An image has only the static program and its SBOM.
// That of the scheduler has a second program, for the next minor version of Kubernetes, so that mirrors need no other name.
// The same commit and Go version result in the same images.
//
//	images                                        # out/images/drover-amd64.tar and drover-arm64.tar, for docker load and others
//	images -push registry.example.com/drover      # for both architectures, to a registry
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

const latest = "latest"

var (
	programs      = []string{"scheduler", "manager", "autoscaler", "coordinator", "certificates"}
	architectures = []string{"amd64", "arm64"}
)

func main() {
	dir := flag.String("dir", filepath.Join("out", "images"), "directory of the archives and the SBOMs")
	push := flag.String("push", "", "registry and path to push the images to; empty: do not push")
	tag := flag.String("tag", latest, "tag of the images; except for latest, also the version that the programs print")
	arch := flag.String("arch", strings.Join(architectures, ","), "architectures of the images")
	next := flag.String("next", "hack/next", "file with the versions for a second scheduler; empty: none, so the images are only for the version in go.mod")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, *dir, *push, *tag, *next, strings.Split(*arch, ","), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "images:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, dir, push, tag, nextFile string, architectures []string, out io.Writer) error {
	ldflags, err := linkerFlags(ctx, tag)
	if err != nil {
		return err
	}
	next, err := readVersions(nextFile)
	if err != nil {
		return fmt.Errorf("-next: %w", err)
	}
	byProgram := map[string][]v1.Image{}
	for _, arch := range architectures {
		var images []tagged
		for _, program := range programs {
			var paths []string
			for _, b := range binariesOf(program, next) {
				path := filepath.Join(dir, arch, b.name)
				fmt.Fprintln(out, path)
				if err := b.build(ctx, path, arch, ldflags); err != nil {
					return err
				}
				paths = append(paths, path)
			}
			image, err := imageOf(arch, paths...)
			if err != nil {
				return fmt.Errorf("%s: %w", paths[0], err)
			}
			images = append(images, tagged{Image: image, tag: "drover-" + program + ":" + tag})
			byProgram[program] = append(byProgram[program], image)
		}
		archive := filepath.Join(dir, "drover-"+arch+".tar")
		if err := writeArchive(archive, images); err != nil {
			return fmt.Errorf("%s: %w", archive, err)
		}
		fmt.Fprintln(out, archive)
	}
	if push == "" {
		return nil
	}
	for _, program := range programs {
		pushed, err := pushImages(ctx, strings.TrimSuffix(push, "/")+"/drover-"+program+":"+tag, byProgram[program])
		if err != nil {
			return fmt.Errorf("-push: %w", err)
		}
		fmt.Fprintln(out, pushed)
	}
	return nil
}

// pushImages pushes the images of a program with one tag, using the credentials of `docker login`, and returns their name with the digest.
func pushImages(ctx context.Context, to string, images []v1.Image) (string, error) {
	tag, err := name.NewTag(to)
	if err != nil {
		return "", err
	}
	index, err := indexOf(images)
	if err != nil {
		return "", err
	}
	if err := remote.WriteIndex(tag, index, remote.WithAuthFromKeychain(authn.DefaultKeychain), remote.WithContext(ctx)); err != nil {
		return "", err
	}
	digest, err := index.Digest()
	return fmt.Sprintf("%s@%s", tag, digest), err
}

// linkerFlags returns the flags that remove symbol tables, and set the commit and the version. The version is the tag of the
// images, unless that is latest.
func linkerFlags(ctx context.Context, tag string) (string, error) {
	if tag == latest {
		tag = ""
	}
	cmd := exec.CommandContext(ctx, "hack/ldflags.sh", tag)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("running hack/ldflags.sh for -tag: %w\n%s", err, stderr.String())
	}
	return "-s -w " + strings.TrimSpace(string(out)), nil
}

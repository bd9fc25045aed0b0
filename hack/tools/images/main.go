// Command images builds a container image for each of Drover's programs, without a container engine. An image has only the static program and its SBOM.
// That of the scheduler has a second program, for the next minor version of Kubernetes, so that mirrors need no other name.
// The same commit and Go version result in the same images. Their tag is a hash of them, as a node does not pull a tag again.
//
//	images                                        # out/images/drover-amd64.tar and drover-arm64.tar, for docker load and others
//	images -push registry.example.com/drover      # for both architectures, to a registry
package main

import (
	"cmp"
	"context"
	"crypto/sha256"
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

const (
	latest = "latest"
	// tagFile is the file in the chart that has the tag of the last build. Git ignores it.
	tagFile = "image-tag"
)

var (
	programs      = []string{"scheduler", "manager", "autoscaler", "coordinator", "certificates"}
	architectures = []string{"amd64", "arm64"}
)

// options are the flags.
type options struct {
	dir, push, tag, next, chart string
	architectures               []string
}

func main() {
	var o options
	flag.StringVar(&o.dir, "dir", filepath.Join("out", "images"), "directory of the archives and the SBOMs")
	flag.StringVar(&o.push, "push", "", "registry and path to push the images to; empty: do not push")
	flag.StringVar(&o.tag, "tag", "", "tag of the images, and except for latest the version that the programs print; empty: a hash of the images")
	flag.StringVar(&o.next, "next", "hack/next",
		"file with the versions for a second scheduler; empty: none, so the images are only for the version in go.mod")
	flag.StringVar(&o.chart, "chart", filepath.Join("manifests", "chart"), "chart that gets the tag as its file "+tagFile+"; empty: none")
	arch := flag.String("arch", strings.Join(architectures, ","), "architectures of the images")
	flag.Parse()
	o.architectures = strings.Split(*arch, ",")
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := o.run(ctx, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "images:", err)
		os.Exit(1)
	}
}

func (o *options) run(ctx context.Context, out io.Writer) error {
	images, err := o.build(ctx, out)
	if err != nil {
		return err
	}
	return o.publish(ctx, images, out)
}

// imageSet has the images of each program, in the order of the architectures.
type imageSet map[string][]v1.Image

func (o *options) build(ctx context.Context, out io.Writer) (imageSet, error) {
	ldflags, err := linkerFlags(ctx, o.tag)
	if err != nil {
		return nil, err
	}
	next, err := readVersions(o.next)
	if err != nil {
		return nil, fmt.Errorf("-next: %w", err)
	}
	images := imageSet{}
	for _, arch := range o.architectures {
		for _, program := range programs {
			var paths []string
			for _, b := range binariesOf(program, next) {
				path := filepath.Join(o.dir, arch, b.name)
				fmt.Fprintln(out, path)
				if err := b.build(ctx, path, arch, ldflags); err != nil {
					return nil, err
				}
				paths = append(paths, path)
			}
			image, err := imageOf(arch, paths...)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", paths[0], err)
			}
			images[program] = append(images[program], image)
		}
	}
	return images, nil
}

// publish writes the archives and pushes the images. It tells the chart last, so that the chart never names images that do not exist.
func (o *options) publish(ctx context.Context, images imageSet, out io.Writer) error {
	hash, err := images.hash()
	if err != nil {
		return err
	}
	tag := cmp.Or(o.tag, "build-"+hash)
	for i, arch := range o.architectures {
		var content []tagged
		for _, program := range programs {
			content = append(content, tagged{Image: images[program][i], tag: "drover-" + program + ":" + tag})
		}
		archive := filepath.Join(o.dir, "drover-"+arch+".tar")
		if err := writeArchive(archive, content); err != nil {
			return fmt.Errorf("%s: %w", archive, err)
		}
		fmt.Fprintln(out, archive)
	}
	if o.push != "" {
		for _, program := range programs {
			pushed, err := pushImages(ctx, strings.TrimSuffix(o.push, "/")+"/drover-"+program+":"+tag, images[program])
			if err != nil {
				return fmt.Errorf("-push: %w", err)
			}
			fmt.Fprintln(out, pushed)
		}
	}
	if o.chart == "" {
		return nil
	}
	if err := os.WriteFile(filepath.Join(o.chart, tagFile), []byte(tag+"\n"), 0o644); err != nil {
		return fmt.Errorf("-chart: %w", err)
	}
	fmt.Fprintf(out, "The chart in %s now uses the tag %s. For another copy of the chart, set image.tag=%[2]s.\n", o.chart, tag)
	return nil
}

// hash differs if any program differs. A commit would not tell two builds of a changed work tree apart.
func (s imageSet) hash() (string, error) {
	sum := sha256.New()
	for _, program := range programs {
		for _, image := range s[program] {
			id, err := image.ConfigName()
			if err != nil {
				return "", fmt.Errorf("hashing the image of %s: %w", program, err)
			}
			fmt.Fprintln(sum, id)
		}
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil)), nil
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

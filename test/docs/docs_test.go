// Package docs tests the documentation: its links, commands, flags and YAML are valid.
package docs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	coscheduling "sigs.k8s.io/scheduler-plugins/apis/scheduling/v1alpha1"
	"sigs.k8s.io/yaml"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/pages"
	"github.com/drover-sh/drover/internal/kubectl"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
)

// pagesOf returns the root of the repository and its Markdown files.
func pagesOf(t *testing.T) (root string, files []string) {
	t.Helper()
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		t.Fatal(err)
	}
	for _, pattern := range []string{"*.md", "*/*.md", "docs/*/*.md", "examples/*/*.md"} {
		found, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range found {
			files = append(files, strings.TrimPrefix(path, root+"/"))
		}
	}
	if len(files) < 10 {
		t.Fatalf("%d pages, want 10 or more", len(files))
	}
	return root, files
}

var (
	link     = regexp.MustCompile(`\]\(([^()\s]+)\)`)
	markup   = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
	codeSpan = regexp.MustCompile("`[^`\n]*`")
)

// anchors returns the anchors that GitHub creates for the headings of a page.
func anchors(text string) map[string]bool {
	found := map[string]bool{}
	fenced := false
	for _, line := range strings.Split(text, "\n") {
		fenced = fenced != strings.HasPrefix(strings.TrimSpace(line), "```")
		if title := strings.TrimLeft(line, "#"); !fenced && title != line && strings.HasPrefix(title, " ") {
			title = markup.ReplaceAllString(strings.ToLower(strings.TrimSpace(title)), "")
			found[strings.ReplaceAll(title, " ", "-")] = true
		}
	}
	return found
}

func TestLinks(t *testing.T) {
	root, files := pagesOf(t)
	for _, page := range files {
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range link.FindAllStringSubmatch(codeSpan.ReplaceAllString(string(text), ""), -1) {
			if strings.Contains(match[1], "://") {
				continue
			}
			path, anchor, _ := strings.Cut(match[1], "#")
			target := filepath.Join(root, page)
			if path != "" {
				target = filepath.Join(root, filepath.Dir(page), path)
			}
			if err := checkTarget(target, anchor); err != nil {
				t.Errorf("%s: link %s: %v", page, match[1], err)
			}
		}
	}
}

// checkTarget returns an error unless a file or directory exists. A page also has to have the heading, if one is given.
func checkTarget(path, anchor string) error {
	info, err := os.Stat(path)
	if err != nil || anchor == "" || info.IsDir() {
		return err
	}
	text, err := os.ReadFile(path)
	if err == nil && !anchors(string(text))[anchor] {
		return errors.New("no such heading")
	}
	return err
}

// pathIntoDocs matches the path of a page from the root of the repository, with its anchor.
var pathIntoDocs = regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+))?`)

func TestCodeAlertsAndTheChartNamePagesThatExist(t *testing.T) {
	root, _ := pagesOf(t)
	// Stored fixtures have the texts of their release, and the tests of hack/affected make up their files.
	list := exec.CommandContext(t.Context(), "git", "grep", "--untracked", "-I", "-n", "docs/", "--", ":!*.md", ":!test/stored/testdata",
		":!hack/affected/graph_test.go")
	list.Dir = root
	lines, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(lines)) {
		file, _, _ := strings.Cut(line, ":")
		for _, match := range pathIntoDocs.FindAllStringSubmatch(line, -1) {
			if err := checkTarget(filepath.Join(root, match[1]), match[2]); err != nil {
				t.Errorf("%s names %s: %v", file, match[0], err)
			}
		}
	}
}

// TestPictures: each picture is used, has a title and selectable text, and supports dark mode.
func TestPictures(t *testing.T) {
	root, files := pagesOf(t)
	var all bytes.Buffer
	for _, page := range files {
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}
	pictures, err := filepath.Glob(filepath.Join(root, "docs/images/*.svg"))
	if err != nil || len(pictures) == 0 {
		t.Fatalf("no pictures: %v", err)
	}
	for _, picture := range pictures {
		text, err := os.ReadFile(picture)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"<title>", "<text", "prefers-color-scheme:dark"} {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s has no %s", picture, want)
			}
		}
		if !strings.Contains(all.String(), "images/"+filepath.Base(picture)) {
			t.Errorf("%s is not used", picture)
		}
	}
}

// placeholder matches arguments that the reader replaces.
var placeholder = regexp.MustCompile(`^<.*>$|^\$|example\.com|^my[-.]|^web\.yaml$|^ca\.crt$|^out/`)

// TestCommandsExist runs the commands of all pages with --help, which fails if a subcommand or flag does not exist.
func TestCommandsExist(t *testing.T) {
	root, files := pagesOf(t)
	makefile, err := os.ReadFile(filepath.Join(root, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	built := t.TempDir()
	seen := 0
	for _, page := range files {
		commands, err := pages.Commands(filepath.Join(root, page), "", "kubectl", "helm", "make", "go", "bin/")
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range commands {
			seen++
			if err := check(t, root, string(makefile), built, c.Args); err != nil {
				t.Errorf("%s: %v", c, err)
			}
		}
	}
	if seen < 30 {
		t.Errorf("%d commands, want 30 or more", seen)
	}
}

func check(t *testing.T, root, makefile, built string, args []string) error {
	if err := filesExist(root, args); err != nil {
		return err
	}
	switch program := args[0]; {
	case program == "make":
		return checkMake(makefile, args[1:])
	case program == "helm":
		return checkHelm(t, args[1:])
	case program == "kubectl" && len(args) > 1 && args[1] == "drover":
		command := kubectl.Command()
		command.SetArgs(append(args[2:], "--help"))
		command.SetOut(io.Discard)
		return command.Execute()
	case program == "kubectl":
		path, err := controlplane.Binary("kubectl")
		if err != nil {
			return err
		}
		return help(path, args[1:])
	case program == "go" && args[1] == "run":
		return help(build(t, root, built, args[2]), args[3:])
	case program == "go":
		return nil // filesExist has checked the packages
	case strings.HasPrefix(program, "bin/control-plane/"), strings.HasPrefix(program, "bin/tools/"):
		return nil
	default:
		path, err := controlplane.Program(strings.TrimPrefix(program, "bin/"))
		if err != nil {
			return err
		}
		return help(path, args[1:])
	}
}

// filesExist checks the argument of -f, and arguments that begin like a directory of the repository.
func filesExist(root string, args []string) error {
	for i, arg := range args[1:] {
		file := (args[i] == "-f" && arg != "-") || strings.HasPrefix(arg, "./") || strings.HasPrefix(arg, "manifests/") || strings.HasPrefix(arg, "examples/")
		if !file || placeholder.MatchString(arg) {
			continue
		}
		if _, err := os.Stat(filepath.Join(root, strings.TrimSuffix(arg, "..."))); err != nil {
			return err
		}
	}
	return nil
}

func checkMake(makefile string, args []string) error {
	for _, arg := range args {
		name, _, variable := strings.Cut(arg, "=")
		if (variable && !strings.Contains(makefile, "$("+name+")")) || (!variable && !strings.Contains(makefile, "\n"+name+":")) {
			return fmt.Errorf("%s is not in the Makefile", arg)
		}
	}
	return nil
}

// checkHelm also validates the values with the schema of the chart.
func checkHelm(t *testing.T, args []string) error {
	if slices.Contains(args, "--reuse-values") {
		return errors.New("--reuse-values fails where the chart has new values: use --reset-then-reuse-values")
	}
	var values []string
	for i, arg := range args {
		if i+1 < len(args) && (arg == "--set" || (arg == "-f" && !placeholder.MatchString(args[i+1]))) {
			values = append(values, arg, args[i+1])
		} else if arg == "-f" { // the reader's own file, which may have the required offerings
			values = append(values, "--set-json", `autoscaler.offerings=[{"name": "own", "allocatable": {"cpu": "1"}, "domains": [{"name": "a", "stock": 1}]}]`)
		}
	}
	if _, err := chart.Helm(t.Context(), append(slices.Clone(args), "--help")...); err != nil {
		return err
	}
	if slices.Contains(args, "OLD_CHART") { // TestRelease runs these with the released chart
		return nil
	}
	_, err := chart.Helm(t.Context(), append([]string{"template", "drover", chart.Dir}, values...)...)
	return err
}

// build builds a program once.
func build(t *testing.T, root, dir, pkg string) string {
	t.Helper()
	path := filepath.Join(dir, filepath.Base(pkg))
	if _, err := os.Stat(path); err == nil {
		return path
	}
	compile := exec.Command("go", "build", "-ldflags=-s -w", "-o", path, pkg)
	compile.Dir = root
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", pkg, err, out)
	}
	return path
}

func help(path string, args []string) error {
	if end := slices.Index(args, "--"); end >= 0 { // after it, --help is no flag, and kubectl exec would run
		args = args[:end]
	}
	out, err := exec.Command(path, append(slices.Clone(args), "--help")...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// TestYAMLDecodes decodes the objects of all pages strictly into their types. Fragments without a kind only have to be valid
// YAML.
func TestYAMLDecodes(t *testing.T) {
	root, files := pagesOf(t)
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, fleetv1alpha1.AddToScheme, lbv1alpha1.AddToScheme,
		autoscalingv1beta1.AddToScheme, kueue.AddToScheme, coscheduling.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	configs := map[string]func() any{
		"AutoscalerConfiguration":  func() any { return &configv1alpha1.AutoscalerConfiguration{} },
		"ManagerConfiguration":     func() any { return &configv1alpha1.ManagerConfiguration{} },
		"CoordinatorConfiguration": func() any { return &configv1alpha1.CoordinatorConfiguration{} },
		"OfferingList":             func() any { return &configv1alpha1.OfferingList{} },
	}
	decoder := serializer.NewCodecFactory(scheme, serializer.EnableStrict).UniversalDeserializer()
	seen := 0
	for _, page := range files {
		blocks, err := pages.Blocks(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range blocks {
			if b.Language != "yaml" {
				continue
			}
			for documents := utilyaml.NewYAMLOrJSONDecoder(strings.NewReader(b.Text), 4096); ; {
				var raw json.RawMessage
				if err := documents.Decode(&raw); errors.Is(err, io.EOF) {
					break
				} else if err != nil {
					t.Errorf("%s: %v", b, err)
					break
				}
				var object struct{ APIVersion, Kind string }
				_ = json.Unmarshal(raw, &object)
				if object.Kind == "" || object.APIVersion == "" {
					continue
				}
				seen++
				if config := configs[object.Kind]; config != nil {
					err = yaml.UnmarshalStrict(raw, config())
				} else {
					version, _ := schema.ParseGroupVersion(object.APIVersion)
					kind := version.WithKind(object.Kind)
					_, _, err = decoder.Decode(raw, &kind, nil)
				}
				if err != nil {
					t.Errorf("%s: %v", b, err)
				}
			}
		}
	}
	if seen < 10 {
		t.Errorf("%d objects, want 10 or more", seen)
	}
}

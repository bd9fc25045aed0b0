package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// input is a scenario, or names a random load. Both sides get the same text.
type input struct {
	name, text string
	tracer     *tracer
	// also is set if the user has added it with -also.
	also bool
}

// noUntil is why a YAML file is no scenario.
const noUntil = "it has no `until` with a duration"

// findInputs also returns the YAML files of -also that are no scenarios.
func findInputs(ctx context.Context, o options) (inputs []input, skipped []string, err error) {
	inputs, err = repositoryInputs(ctx, o.repository)
	if err != nil {
		return nil, nil, err
	}
	for _, path := range o.also {
		found, others, err := inputsBelow(path)
		if err != nil {
			return nil, nil, fmt.Errorf("-also: %w", err)
		}
		for _, in := range found {
			in.also = true
			inputs = append(inputs, in)
		}
		skipped = append(skipped, others...)
	}
	random, err := randomInputs(ctx, o)
	return slices.Concat(inputs, random, randomLoads(o.loads)), skipped, err
}

// repositoryInputs returns the scenarios in all files that git does not ignore.
func repositoryInputs(ctx context.Context, root string) (inputs []input, err error) {
	names, err := output(command(ctx, root, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "*.yaml", "*.yml", "*.json", "*.md"))
	if err != nil {
		return nil, err
	}
	for name := range strings.FieldsFuncSeq(names, func(r rune) bool { return r == 0 }) {
		data, err := os.ReadFile(filepath.Join(root, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // git also lists deleted files
			return nil, err
		}
		inputs = append(inputs, scenariosIn(name, string(data))...)
	}
	return inputs, nil
}

// inputsBelow returns the scenarios in a file, or in a directory and its subdirectories. It also returns the other YAML files.
func inputsBelow(root string) (inputs []input, skipped []string, err error) {
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path) //nolint:gosec // the user has named the directory
		found := scenariosIn(path, string(data))
		if extension := filepath.Ext(path); len(found) == 0 && (extension == ".yaml" || extension == ".yml") {
			skipped = append(skipped, path)
		}
		inputs = append(inputs, found...)
		return err
	})
	if err == nil && len(inputs) == 0 {
		err = fmt.Errorf("%s has no scenario", root)
		for _, path := range skipped {
			err = fmt.Errorf("%w\nleft out %s: %s", err, path, noUntil)
		}
	}
	return inputs, skipped, err
}

var (
	// untilField matches the duration that each scenario needs. In stored records, that field is a date.
	untilField = regexp.MustCompile(`(?m)(^until|"until"|^\{(.*, )?until):\s*["']?[\d.]+[hms]`)
	yamlBlock  = regexp.MustCompile("(?ms)^```yaml[^\n]*\n(.*?)^```")
)

// scenariosIn returns the file if it is a scenario, or the scenarios in the YAML blocks of a Markdown file.
func scenariosIn(name, text string) (inputs []input) {
	switch filepath.Ext(name) {
	case ".yaml", ".yml", ".json":
		inputs = []input{{name: name, text: text, tracer: autoscalerTracer}}
	case ".md":
		for i, block := range yamlBlock.FindAllStringSubmatch(text, -1) {
			inputs = append(inputs, input{name: fmt.Sprintf("%s#%d", name, i+1), text: block[1], tracer: autoscalerTracer})
		}
	}
	return slices.DeleteFunc(inputs, func(in input) bool { return !untilField.MatchString(in.text) })
}

// randomInputs returns the clusters of the work tree's random tests. They are cached, because their generators take long to link.
func randomInputs(ctx context.Context, o options) ([]input, error) {
	if o.random == 0 {
		return nil, nil
	}
	tests, err := autoscalerTracer.testsIn(o.repository)
	if err != nil {
		return nil, err
	}
	key := []string{fmt.Sprint(o.random)}
	for _, path := range tests {
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		key = append(key, string(data))
	}
	dir := filepath.Join(o.cache, "random", hash(key...))
	if _, err := os.Stat(dir); err != nil {
		if err := generate(ctx, o, dir); err != nil {
			return nil, fmt.Errorf("generating random clusters: %w", err)
		}
	}
	inputs, _, err := inputsBelow(dir)
	for i := range inputs {
		inputs[i].name = "random/" + filepath.Base(inputs[i].name)
	}
	return inputs, err
}

// generate creates dir with all of its files at once, because other work trees share the cache.
func generate(ctx context.Context, o options, dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o750); err != nil {
		return err
	}
	draft, err := os.MkdirTemp(filepath.Dir(dir), "draft-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(draft) }()
	absolute, err := filepath.Abs(draft)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "generating random clusters")
	test := command(ctx, o.repository, "go", "test", "-vet=off", "-count=1", "-run=^TestWriteRandomClusters$", "./"+simulatePackage)
	test.Env = append(os.Environ(), "DROVER_WRITE_CLUSTERS="+absolute, fmt.Sprint("DROVER_SEEDS=0-", o.random-1), "DROVER_FILES=", "DROVER_CLUSTERS=")
	if _, err := output(test); err != nil {
		return err
	}
	if err := os.Rename(draft, dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func hash(texts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\x00")))
	return hex.EncodeToString(sum[:12])
}

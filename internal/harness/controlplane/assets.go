package controlplane

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// AssetsEnv is the environment variable with the directory of control plane programs.
const AssetsEnv = "KUBEBUILDER_ASSETS"

const modulePath = "github.com/drover-sh/drover"

// ErrNoBinary is wrapped by the error of Binary if the program does not exist.
var ErrNoBinary = errors.New("not built yet: run `make control-plane`")

// Binary returns the path of a control plane program in KUBEBUILDER_ASSETS, or else in bin/control-plane of the repository.
func Binary(name string) (string, error) {
	var dirs []string
	if dir := os.Getenv(AssetsEnv); dir != "" {
		dirs = append(dirs, dir)
	}
	root, rootErr := RepositoryRoot()
	if rootErr == nil {
		dirs = append(dirs, filepath.Join(root, "bin", "control-plane"))
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			return filepath.Abs(path)
		}
	}
	if len(dirs) == 0 {
		return "", rootErr
	}
	return "", fmt.Errorf("program %s: %w (looked in %s)", name, ErrNoBinary, strings.Join(dirs, ", "))
}

// RepositoryRoot returns the directory with this module's go.mod. It searches upwards from the working directory and from the running program.
func RepositoryRoot() (string, error) {
	var starts []string
	if wd, err := os.Getwd(); err == nil {
		starts = append(starts, wd)
	}
	if exe, err := os.Executable(); err == nil {
		if exe, err = filepath.EvalSymlinks(exe); err == nil {
			starts = append(starts, filepath.Dir(exe))
		}
	}
	for _, dir := range starts {
		for {
			if isRoot(dir) {
				return dir, nil
			}
			parent := filepath.Dir(dir)
			if parent == dir {
				break
			}
			dir = parent
		}
	}
	return "", fmt.Errorf("no checkout of %s in or above %s", modulePath, strings.Join(starts, " or "))
}

// ModuleDir returns the directory of a module in the go.mod of dir. An empty dir means the root of the repository.
func ModuleDir(dir, module string) (string, error) {
	if dir == "" {
		var err error
		if dir, err = RepositoryRoot(); err != nil {
			return "", err
		}
	}
	list := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", module)
	list.Dir = dir
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return "", fmt.Errorf("looking for module %s: %w", module, err)
	}
	path := strings.TrimSpace(string(out))
	if path == "" {
		return "", fmt.Errorf("module %s is not in the module cache: run `go mod download %s` in %s", module, module, dir)
	}
	return path, nil
}

func isRoot(dir string) bool {
	f, err := os.Open(filepath.Join(dir, "go.mod"))
	if err != nil {
		return false
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		if module, ok := strings.CutPrefix(strings.TrimSpace(lines.Text()), "module "); ok {
			return strings.TrimSpace(module) == modulePath
		}
	}
	return false
}

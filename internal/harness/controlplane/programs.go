package controlplane

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
)

// builtEnv is set by the Makefile after it has built Drover's programs. Tests that run at the same time then do not build them again.
const builtEnv = "DROVER_PROGRAMS_BUILT"

// dirEnv names another directory than bin, with programs that are built for another version of Kubernetes.
const dirEnv = "DROVER_PROGRAMS"

// Program returns the path of one of Drover's programs in bin, such as drover-manager. The first call brings all of them up to date.
func Program(name string) (string, error) {
	bin, err := buildPrograms()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cmp.Or(os.Getenv(dirEnv), bin), name)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("program %s: %w", name, err)
	}
	return path, nil
}

var buildPrograms = sync.OnceValues(func() (bin string, err error) {
	root, err := RepositoryRoot()
	if err != nil {
		return "", err
	}
	if os.Getenv(builtEnv) == "" {
		if out, err := exec.Command("make", "-C", root, "binaries").CombinedOutput(); err != nil {
			return "", fmt.Errorf("make binaries: %w\n%s", err, out)
		}
	}
	return filepath.Join(root, "bin"), nil
})

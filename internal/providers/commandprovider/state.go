package commandprovider

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/drover-sh/drover/internal/providers/commandprovider/ledger"
)

// stateVersion is the version of machines.json. A change of its form raises it, and adds a file to testdata.
const stateVersion = 1

type stateFile struct {
	Version  int               `json:"version"`
	Machines []*ledger.Machine `json:"machines"`
}

// state is the directory with the provider's machines.
type state struct {
	// dir is locked, until the provider and all its commands have ended.
	dir   *os.File
	saved []byte
}

// openState locks a directory. It waits for another provider, or for the commands of one that was killed.
func openState(ctx context.Context, path string, log logr.Logger) (*state, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	waits := sync.OnceFunc(func() { log.Info("Waiting for the end of another provider that uses the state", "state", path) })
	err = wait.PollUntilContextCancel(ctx, 100*time.Millisecond, true, func(context.Context) (bool, error) {
		err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if errors.Is(err, syscall.EWOULDBLOCK) {
			waits()
			return false, nil
		}
		return true, err
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("locking it: %w", err), dir.Close())
	}
	return &state{dir: dir}, nil
}

func (s *state) path() string { return filepath.Join(s.dir.Name(), "machines.json") }

func (s *state) load() ([]*ledger.Machine, error) {
	data, err := os.ReadFile(s.path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var file stateFile
	if err := json.Unmarshal(data, &file); err != nil {
		return nil, fmt.Errorf("%s: %w; without the file, the machines are taken from the list command", s.path(), err)
	}
	if file.Version != stateVersion {
		return nil, fmt.Errorf("%s: version %d: this release reads version %d", s.path(), file.Version, stateVersion)
	}
	for i, m := range file.Machines {
		if m == nil || m.Request.ID == "" || !slices.Contains(ledger.Phases, m.Phase) {
			return nil, fmt.Errorf("%s: machines[%d]: must have an ID, and one of the phases %v", s.path(), i, ledger.Phases)
		}
	}
	return file.Machines, nil
}

// save replaces the file if the machines have changed. After a crash of the host, it has the old or the new content.
func (s *state) save(machines []*ledger.Machine) error {
	data, err := json.Marshal(stateFile{Version: stateVersion, Machines: machines})
	if err != nil || bytes.Equal(data, s.saved) {
		return err
	}
	next, err := os.OpenFile(s.path()+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = next.Write(data)
	if err := errors.Join(err, next.Sync(), next.Close()); err != nil {
		return err
	}
	if err := errors.Join(os.Rename(next.Name(), s.path()), s.dir.Sync()); err != nil {
		return err
	}
	s.saved = data
	return nil
}

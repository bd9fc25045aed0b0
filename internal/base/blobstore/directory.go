package blobstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
)

// lockFile is locked by the process that uses the directory.
const lockFile = ".lock"

// directory stores the objects of a bucket as files. They are durable when write returns. Only one process may use the directory, because rename checks
// only within the process whether an object exists.
type directory struct {
	root string
	// lock is nil after OpenUnlocked.
	lock *os.File
	// sync is (*os.File).Sync, except in tests.
	sync func(*os.File) error
	// synced has the directories whose names are durable.
	synced sync.Map
	// creating is locked while a file is renamed that must not replace another one.
	creating sync.Mutex
}

// openDirectory locks an existing directory.
func openDirectory(root string, fsync func(*os.File) error) (*directory, error) {
	lock, err := os.OpenFile(filepath.Join(root, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("locking the directory: %w", err)
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = lock.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, errors.New("another process is using it")
		}
		return nil, fmt.Errorf("locking the directory: %w", err)
	}
	return &directory{root: root, lock: lock, sync: fsync}, nil
}

func (d *directory) close() error {
	if d == nil || d.lock == nil {
		return nil
	}
	return d.lock.Close()
}

func (d *directory) path(key string) string { return filepath.Join(d.root, filepath.FromSlash(key)) }

// write creates or replaces a file. With create, it returns fs.ErrExist if the file exists. Unless lossy is set, the file is durable when it returns.
func (d *directory) write(ctx context.Context, key string, data []byte, create, lossy bool) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	path := d.path(key)
	name := fmt.Sprintf("%s.%016x.tmp", path, rand.Uint64())
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	for range 10 {
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
		// The directory does not exist yet, or was removed with its last object.
		if err = os.MkdirAll(filepath.Dir(path), 0o700); err == nil {
			f, err = os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		}
	}
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil && !lossy {
		// Before the rename: otherwise a power failure may leave a file with incomplete content.
		err = d.sync(f)
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = d.rename(name, path, create)
	}
	if err != nil {
		_ = os.Remove(name)
		return err
	}
	if lossy {
		return nil
	}
	return d.syncName(key)
}

func (d *directory) rename(from, to string, create bool) error {
	if create {
		d.creating.Lock()
		defer d.creating.Unlock()
		if _, err := os.Lstat(to); err == nil {
			return fs.ErrExist
		}
	}
	return os.Rename(from, to)
}

// remove removes a file and its empty directories, which would slow list down.
func (d *directory) remove(_ context.Context, key string) error {
	if err := os.Remove(d.path(key)); err != nil {
		return err
	}
	for path := filepath.Dir(filepath.FromSlash(key)); path != "."; path = filepath.Dir(path) {
		d.synced.Delete(path)
		if syscall.Rmdir(filepath.Join(d.root, path)) != nil {
			break
		}
	}
	return nil
}

// temporary matches the names of files that are being written.
var temporary = regexp.MustCompile(`\.[0-9a-f]{16}\.tmp$`)

// isObject returns false for the lock file and for files of interrupted writes.
func isObject(key string) bool {
	return key != lockFile && !temporary.MatchString(key)
}

// list returns the keys in a folder of the bucket, relative to base. With end, it returns only lesser keys, and skips directories without any.
func (d *directory) list(base, folder, end string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		err := filepath.WalkDir(d.path(base+folder), func(path string, entry fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) {
				return nil // deleted since its directory was read
			}
			if err != nil {
				return err
			}
			relative, err := filepath.Rel(d.root, path)
			if err != nil {
				return err
			}
			key := filepath.ToSlash(relative)
			switch {
			case end != "" && key >= end:
				return fs.SkipAll
			case entry.IsDir(), !isObject(key):
				return nil
			case !yield(strings.TrimPrefix(key, base), nil):
				return fs.SkipAll
			}
			return nil
		})
		if err != nil {
			yield("", fmt.Errorf("listing objects %s: %w", base+folder, err))
		}
	}
}

// syncName makes the name of an object durable, and those of its new directories.
func (d *directory) syncName(key string) error {
	for path := filepath.Dir(filepath.FromSlash(key)); ; path = filepath.Dir(path) {
		f, err := os.Open(filepath.Join(d.root, path))
		if errors.Is(err, fs.ErrNotExist) {
			return nil // the object has been deleted since
		}
		if err != nil {
			return err
		}
		if err := errors.Join(d.sync(f), f.Close()); err != nil {
			return err
		}
		if _, known := d.synced.LoadOrStore(path, true); known || path == "." {
			return nil
		}
	}
}

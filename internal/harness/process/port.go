package process

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// Ports that FreePort chooses from. They are below the ephemeral ports, which begin at 32768 on Linux and at 49152 elsewhere.
const (
	firstPort = 20000
	portCount = 10000
)

// ports are those that FreePort has returned in this process. For each, a byte is locked in a file that all processes of the user share. The kernel
// releases the locks when the process ends.
var ports struct {
	mu    sync.Mutex
	taken map[int]bool
	locks *os.File
}

// FreePort returns a free TCP port on the loopback interface. Until this process ends, no other call returns the same port, here or in other
// processes: it is still free when a process that is started later listens on it.
func FreePort() (int, error) {
	ports.mu.Lock()
	defer ports.mu.Unlock()
	if ports.locks == nil {
		path := filepath.Join(os.TempDir(), fmt.Sprintf("drover-ports-%d", os.Getuid()))
		file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			return 0, fmt.Errorf("looking for a free port: %w", err)
		}
		ports.locks = file
		ports.taken = map[int]bool{}
	}
	start := rand.IntN(portCount)
	for i := range portCount {
		port := firstPort + (start+i)%portCount
		if ports.taken[port] {
			continue
		}
		locked, err := lockPort(ports.locks, port)
		if err != nil {
			return 0, fmt.Errorf("looking for a free port: %w", err)
		}
		if !locked {
			continue
		}
		ports.taken[port] = true // also if the port is in use
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		return port, listener.Close()
	}
	return 0, fmt.Errorf("looking for a free port: none of %d to %d", firstPort, firstPort+portCount-1)
}

// lockPort reports whether it has locked the byte for the port. It fails if another process has.
func lockPort(file *os.File, port int) (locked bool, err error) {
	lock := syscall.Flock_t{Type: syscall.F_WRLCK, Start: int64(port), Len: 1}
	err = syscall.FcntlFlock(file.Fd(), syscall.F_SETLK, &lock)
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) {
		return false, nil
	}
	return err == nil, err
}

package intake

import (
	"runtime"
	"sync"

	"github.com/drover-sh/drover/internal/model/bounds"
)

const (
	// largeMessage is the size from which the encoded bytes of a message are worth a limit.
	largeMessage = 1 << 20
	// waitingPerCore bounds the large messages that are not decoded yet. After a restart, all clusters send one at once. If all were
	// accepted, all would time out, and be sent again.
	waitingPerCore = 9
	// waitingPerSender bounds their bytes for one sender.
	waitingPerSender = 2 * bounds.MaxMessage
)

// waitingRoom bounds the large messages that are received, but not decoded yet.
type waitingRoom struct {
	mu    sync.Mutex
	free  int
	bytes map[Sender]int
}

func newWaitingRoom() *waitingRoom {
	return &waitingRoom{free: waitingPerCore * runtime.GOMAXPROCS(0), bytes: map[Sender]int{}}
}

// enter reports whether a message may wait.
func (w *waitingRoom) enter(sender Sender, size int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.free == 0 || w.bytes[sender]+size > waitingPerSender {
		return false
	}
	w.free--
	w.bytes[sender] += size
	return true
}

func (w *waitingRoom) leave(sender Sender, size int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.free++
	w.bytes[sender] -= size
	if w.bytes[sender] == 0 {
		delete(w.bytes, sender)
	}
}

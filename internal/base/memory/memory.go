// Package memory sets up the garbage collector for commands that end after one task.
package memory

import (
	"os"
	"runtime/debug"
)

// CollectLessOften trades memory for CPU time, unless the user has set GOGC. It is for a command that keeps all pods of a cluster until it
// ends, as each garbage collection has to visit them.
func CollectLessOften() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(200)
	}
}

//go:build !linux

package recording

import "time"

// Now is the wall clock, as there is no better clock that all processes share.
func Now() time.Duration { return time.Duration(time.Now().UnixNano()) }

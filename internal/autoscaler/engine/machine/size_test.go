package machine

import (
	"reflect"
	"testing"
)

// Go rounds an object and its header up to a size class. The next one would cost a fleet of a million machines 128 MB.
func TestAMachineStaysInItsSizeClass(t *testing.T) {
	const sizeClass, header = 1152, 8
	if size := reflect.TypeFor[Machine]().Size(); size+header > sizeClass {
		t.Errorf("a Machine has %d bytes, want at most %d: put fields that few machines use behind a pointer", size, sizeClass-header)
	}
}

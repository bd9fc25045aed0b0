package limited

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
)

func TestAnInputMayBeAsLargeAsTheLimit(t *testing.T) {
	const limit = 1 << 20
	for _, size := range []int{0, 1, 32 << 10, limit} {
		text := strings.Repeat("x", size)
		if got, err := ReadAll(iotest.HalfReader(strings.NewReader(text)), limit); err != nil || string(got) != text {
			t.Errorf("%d bytes: got %d bytes and the error %v", size, len(got), err)
		}
	}
	path := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(path, make([]byte, limit+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadFile(path, limit); err == nil || err.Error() != path+": the input is larger than the limit of 1 MiB" {
		t.Errorf("got the error %v, want the file and the limit", err)
	}
}

func TestALargerInputIsRefusedBeforeItsEnd(t *testing.T) {
	const limit = 1 << 20
	large := io.MultiReader(strings.NewReader(strings.Repeat("x", 2*limit)), iotest.ErrReader(errors.New("read too far")))
	if _, err := ReadAll(large, limit); !errors.Is(err, TooLargeError{Limit: limit}) {
		t.Errorf("got the error %v, want one about the limit", err)
	}
}

// Package limited reads files and streams up to a size, so that one without an end cannot use up the memory. Start reading at ReadFile.
package limited

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

// Size is a limit in bytes. docs/scenarios.md#limits states the limits.
type Size int64

const (
	// File is the limit for files that people write, such as configuration files, price lists and certificates.
	File Size = 64 << 20
	// Dump is the limit for files that may describe a whole cluster.
	Dump Size = 512 << 20
)

// TooLargeError says that an input exceeds its limit.
type TooLargeError struct{ Limit Size }

func (e TooLargeError) Error() string {
	return fmt.Sprintf("the input is larger than the limit of %d MiB", e.Limit>>20)
}

// ReadFile is os.ReadFile with a limit. Its errors name the file.
func ReadFile(path string, limit Size) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := ReadAll(file, limit)
	if errors.Is(err, TooLargeError{Limit: limit}) {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return data, err
}

// ReadAll is io.ReadAll with a limit. It joins what it has read only at the end, so a refusal needs no more memory than the limit.
func ReadAll(r io.Reader, limit Size) ([]byte, error) {
	var chunks [][]byte
	var total Size
	for {
		chunk := make([]byte, 32<<10)
		n, err := io.ReadFull(r, chunk)
		chunks = append(chunks, chunk[:n])
		total += Size(n)
		switch {
		case total > limit:
			return nil, TooLargeError{Limit: limit}
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return slices.Concat(chunks...), nil
		case err != nil:
			return nil, err
		}
	}
}

//go:build race

package kubeblob

// Under the race detector, encoding an object of three full pieces takes seconds, and so most of a call's time limit. `make test` runs
// the tests with the real size.
func init() { pieceSize = 32 << 10 }

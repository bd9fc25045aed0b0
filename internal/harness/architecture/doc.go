// Package architecture tests rules of the repository: which folder may import which, that other modules can import packages of this one,
// and that docs/reference/versions.md is up to date. Start reading at imports_test.go.
package architecture

// Package architecture tests rules of the repository: which packages are public, which folder may import which, that the planner's passes
// change a placement only through its journal, that other modules can import packages of this one, that the programs compile for the next
// Kubernetes, and that the versions in docs/install.md are up to date. Start reading at imports_test.go.
package architecture

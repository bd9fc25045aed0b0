// Package integration tests Drover on a real control plane, with the manifests and the permissions of their ServiceAccounts. A
// test fails if a program lacks a permission. TestRBAC fails if a role has a permission that no program uses.
//
// The tests of one process use one control plane, one after the other; the Makefile divides them among three processes. Each test
// starts the programs that it needs. `go test` builds these programs, but first run `make control-plane helm`.
package integration

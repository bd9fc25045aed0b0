// Package maputil has two helpers for maps. Put writes to a map that stays nil while it is empty. Equal compares maps that are never
// modified, so that later states can share them with earlier ones. The package takes no locks.
package maputil

package maputil

import (
	"iter"
	"maps"
	"reflect"
)

// Same reports whether two values are one map.
func Same[M ~map[K]V, K comparable, V any](a, b M) bool {
	return reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer()
}

// Equal is maps.Equal, but does not read a map that is compared with itself.
func Equal[M ~map[K]V, K, V comparable](a, b M) bool {
	return Same(a, b) || maps.Equal(a, b)
}

// CommonKeys returns the keys that both maps have, in any order. It takes the time for the smaller one.
func CommonKeys[K comparable, A, B any](a map[K]A, b map[K]B) iter.Seq[K] {
	return func(yield func(K) bool) {
		if len(a) <= len(b) {
			keysIn(a, b, yield)
		} else {
			keysIn(b, a, yield)
		}
	}
}

func keysIn[K comparable, A, B any](few map[K]A, many map[K]B, yield func(K) bool) {
	for key := range few {
		if _, has := many[key]; has && !yield(key) {
			return
		}
	}
}

// Overlap reports whether the maps have a key in common.
func Overlap[K comparable, A, B any](a map[K]A, b map[K]B) bool {
	for range CommonKeys(a, b) {
		return true
	}
	return false
}

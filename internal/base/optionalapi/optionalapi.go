// Package optionalapi reads APIs that a cluster may not serve, or that the program may not be allowed to read. Both can change while the
// program is running.
//
// Informer watches such an API. To start a whole controller when its API appears, use the package apiwait.
//
// This package must not import controller-runtime, because the scheduler plugins depend on it. Start reading at Informer.
package optionalapi

import (
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// IsMissing reports whether the error of a list or a watch means that the cluster does not serve the API.
func IsMissing(err error) bool { return apierrors.IsNotFound(err) || meta.IsNoMatchError(err) }

// IsServed reports whether the cluster serves the kind. It does not check that the program is allowed to read the kind.
func IsServed(mapper meta.RESTMapper, kind schema.GroupVersionKind) (bool, error) {
	_, err := mapper.RESTMapping(kind.GroupKind(), kind.Version)
	if meta.IsNoMatchError(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("finding %s: %w", kind, err)
	}
	return true, nil
}

// FirstServed calls read for each version in order, and returns the result for the first version that the cluster serves. If the cluster
// serves none, it returns the result for the last version.
func FirstServed[T any](versions []schema.GroupVersionResource, read func(schema.GroupVersionResource) (T, error)) (result T, err error) {
	for _, version := range versions {
		result, err = read(version)
		if !IsMissing(err) {
			break
		}
	}
	return result, err
}

package sharding

// A Resource identifies a resource that the controller reads or writes. The caller chooses the name, usually
// "group/resource".
type Resource string

// A Version is a resourceVersion. Only versions of the same resource can be compared, since resources may be in
// different stores. "" is no version.
type Version string

// A CompareFunc compares two Versions of one resource: negative, zero or positive, or an error if either is
// malformed. It is apimachinery's resourceversion.CompareResourceVersion with typed strings. This package does not
// import it.
type CompareFunc func(a, b Version) (int, error)

// Versions has a Version per resource. That of a missing resource is unknown.
type Versions map[Resource]Version

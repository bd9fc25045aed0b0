// Package expectations protects a controller from a cache that is behind the API server. Written covers the controller's own writes, and CatchUp
// those of the member that decided before it. The package never writes to the API server. Start reading at Written.
package expectations

// Package operator has what the manager's controllers are built from: their environment, queues and waits, and the manager's cache. It
// configures the cache's fields and indexes, and tells whether the cache has the manager's own writes yet.
//
// The package has no controller, and decides no write: Patch only carries one out. Start reading at CacheOptions.
package operator

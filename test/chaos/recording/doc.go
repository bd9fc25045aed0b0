// Package recording writes what a member of a sharded controller does to a file, for tests that check it with package
// internal/sharding/history. The controller does not need it.
//
// A Recorder takes the records of sharded.Options.Record. Its Transport adds the requests of the process to the API server, and the
// responses. Each record is a line of JSON, written with one system call, so that a process that is killed loses at most one line.
//
// Start reading at Recorder.
package recording

// Package decoding decodes files that users write, with errors that name the field and the value. It has the one reader of manifests that all
// commands use. It does no I/O. Start reading at ReadManifests.
package decoding

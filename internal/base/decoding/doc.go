// Package decoding decodes files that users write, with errors that name the field and the value. It has the one reader of manifests that all
// commands use, and the one reader of configuration files. It does no I/O. Start reading at ReadManifests, OnlyDocument and Unmarshal.
package decoding

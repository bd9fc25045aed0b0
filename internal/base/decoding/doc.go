// Package decoding decodes files that users write, with errors that name the field and the value. It also splits the output of Helm or
// kubectl into its YAML or JSON documents. It does no I/O. Start reading at SplitDocuments.
package decoding

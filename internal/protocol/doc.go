// Package protocol has what the manager and the autoscaler share about the size and the encoding of their messages:
//
//   - The limits on a message's size, which bound the memory that it can take. Start reading at CheckEncoded, then Survey.
//   - Zstd, a compressor that the package registers with gRPC. A call or a stream has to ask for it. gRPC applies its limit on the size of a
//     message to the decompressed bytes.
//   - Sum, with which a process recognizes a text without keeping it.
//
// The package never checks what a message means.
package protocol

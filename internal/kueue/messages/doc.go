// Package messages has the texts in Kueue's objects that several parts of Drover use: the parts of messages, a reason, and the keys of annotations.
// The admission check, the ProvisioningRequest class and the dispatcher write them. kubectl drover reads them, and so does the next pass.
//
// Each function that builds a text is next to the one that reads it. The texts are stored in workloads, so a reader has to go on accepting them.
//
// The package decides nothing, and imports only the standard library. Start reading at WithNextCheck.
package messages

// Package comparison defines instance types, pods and measurements for the comparison of Drover and Karpenter. It has no clock
// and starts nothing.
//
// Start reading at Record.
package comparison

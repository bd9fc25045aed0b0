// Package aws tests the chart and Drover's programs with the controllers of Karpenter and its AWS provider, on a fake EC2. Nothing here talks to
// AWS. `make test-aws` runs it. Start reading at newBench.
package aws

// Package nodes tests Drover with real kubelets: drover-provider-command launches containers that join a kind cluster. The tests run the
// commands of a user, and print them. hack/kind/nodes.sh creates the cluster. Start reading at TestKubeletsFromZero, which is also `make demo-kind`.
package nodes

// Package controlplane starts a Kubernetes control plane on the loopback interface, for tests and the playground: etcd and kube-apiserver with
// controller-runtime's envtest and, optionally, kube-controller-manager and kwok, which simulates kubelets. Start reading at Start.
//
// The programs are in KUBEBUILDER_ASSETS or in bin/control-plane, where `make control-plane` builds them. All files are written to Options.Dir.
// Several control planes can run at the same time. Their processes end with the process that has started them.
package controlplane

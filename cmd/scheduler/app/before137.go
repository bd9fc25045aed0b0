//go:build !kubernetes1.37

package app

import kubeoptions "k8s.io/kubernetes/cmd/kube-scheduler/app/options"

// nameInformers does nothing, as informers have no metrics in this version.
func nameInformers(*kubeoptions.Options) error { return nil }

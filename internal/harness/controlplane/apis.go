package controlplane

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
)

// OptionalAPIs turn on Kubernetes' own PodGroups and DeviceTaintRules.
type OptionalAPIs struct {
	// FeatureGates is for kube-apiserver and kube-controller-manager, and RuntimeConfig for kube-apiserver.
	FeatureGates, RuntimeConfig string
	// PodGroups is the apiVersion of PodGroups.
	PodGroups string
}

// FindOptionalAPIs returns the settings for the version of kube-apiserver that Start runs, from 1.36 on.
func FindOptionalAPIs(ctx context.Context) (OptionalAPIs, error) {
	server, err := Binary(apiServerName)
	if err != nil {
		return OptionalAPIs{}, err
	}
	version, err := exec.CommandContext(ctx, server, "--version").Output()
	if err != nil {
		return OptionalAPIs{}, fmt.Errorf("%s --version: %w", server, err)
	}
	const gates = "GenericWorkload=true,TopologyAwareWorkloadScheduling=true"
	if strings.Contains(string(version), " v1.36.") {
		return OptionalAPIs{
			FeatureGates:  gates + ",DRADeviceTaintRules=true",
			RuntimeConfig: "scheduling.k8s.io/v1alpha2=true,resource.k8s.io/v1beta2=true",
			PodGroups:     "scheduling.k8s.io/v1alpha2",
		}, nil
	}
	return OptionalAPIs{FeatureGates: gates, RuntimeConfig: "scheduling.k8s.io/v1beta1=true", PodGroups: "scheduling.k8s.io/v1beta1"}, nil
}

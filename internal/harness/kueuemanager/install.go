package kueuemanager

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/harness/controlplane"
)

const (
	kueueModule      = "sigs.k8s.io/kueue"
	autoscalerModule = "k8s.io/autoscaler/cluster-autoscaler/apis"
)

// converted are the CRDs with a conversion webhook. Kueue's certificate rotation requires it in exactly these.
var converted = []string{
	"localqueues.kueue.x-k8s.io", "clusterqueues.kueue.x-k8s.io", "workloads.kueue.x-k8s.io", "cohorts.kueue.x-k8s.io",
	"multikueueclusters.kueue.x-k8s.io",
}

// hooks has the address and authority of Kueue's webhooks, and the enabled integrations.
type hooks struct {
	host        string
	ca          []byte
	frameworks  []string
	seesAllPods bool
}

// installCRDs installs the CRDs of Kueue and of ProvisioningRequest. If the latter is missing when Kueue starts, Kueue disables its provisioning
// check.
func installCRDs(config *rest.Config, hooks hooks) error {
	var crds []*apiextensionsv1.CustomResourceDefinition
	for module, dir := range map[string]string{kueueModule: "config/components/crd/bases", autoscalerModule: "config/crd"} {
		root, err := controlplane.ModuleDir("", module)
		if err != nil {
			return err
		}
		files, err := filepath.Glob(filepath.Join(root, dir, "*.yaml"))
		if err != nil || len(files) == 0 {
			return fmt.Errorf("no CRDs in %s of module %s: %w", dir, module, err)
		}
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				return fmt.Errorf("reading a CRD: %w", err)
			}
			crd := &apiextensionsv1.CustomResourceDefinition{}
			if err := yaml.Unmarshal(data, crd); err != nil {
				return fmt.Errorf("CRD in %s: %w", file, err)
			}
			if slices.Contains(converted, crd.Name) {
				url := hooks.host + "/convert"
				crd.Spec.Conversion = &apiextensionsv1.CustomResourceConversion{
					Strategy: apiextensionsv1.WebhookConverter,
					Webhook: &apiextensionsv1.WebhookConversion{
						ClientConfig:             &apiextensionsv1.WebhookClientConfig{URL: &url, CABundle: hooks.ca},
						ConversionReviewVersions: []string{"v1"},
					},
				}
			}
			crds = append(crds, crd)
		}
	}
	if _, err := envtest.InstallCRDs(config, envtest.CRDInstallOptions{CRDs: crds, MaxTime: startTimeout}); err != nil {
		return fmt.Errorf("installing Kueue's CRDs: %w", err)
	}
	return nil
}

// installWebhooks installs Kueue's webhooks for the enabled integrations, with URLs instead of a Service.
func installWebhooks(ctx context.Context, c client.Client, hooks hooks) error {
	root, err := controlplane.ModuleDir("", kueueModule)
	if err != nil {
		return err
	}
	data, err := os.ReadFile(filepath.Join(root, "config/components/webhook/manifests.yaml"))
	if err != nil {
		return fmt.Errorf("reading Kueue's webhooks: %w", err)
	}
	for decoder := utilyaml.NewYAMLToJSONDecoder(bytes.NewReader(data)); ; {
		var validating admissionregistrationv1.ValidatingWebhookConfiguration
		var raw map[string]any
		if err := decoder.Decode(&raw); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("reading Kueue's webhooks: %w", err)
		}
		doc, err := yaml.Marshal(raw)
		if err != nil {
			return fmt.Errorf("reading Kueue's webhooks: %w", err)
		}
		var obj client.Object
		switch raw["kind"] {
		case "MutatingWebhookConfiguration":
			var mutating admissionregistrationv1.MutatingWebhookConfiguration
			if err := yaml.Unmarshal(doc, &mutating); err != nil {
				return fmt.Errorf("reading Kueue's webhooks: %w", err)
			}
			mutating.Name = "kueue-" + mutating.Name
			mutating.Webhooks = slices.DeleteFunc(mutating.Webhooks, func(w admissionregistrationv1.MutatingWebhook) bool {
				return !hooks.wanted(w.Rules)
			})
			for i := range mutating.Webhooks {
				hook := &mutating.Webhooks[i]
				hooks.useURL(&hook.ClientConfig)
				hook.MatchConditions = hooks.conditionsFor(hook.Rules)
			}
			obj = &mutating
		case "ValidatingWebhookConfiguration":
			if err := yaml.Unmarshal(doc, &validating); err != nil {
				return fmt.Errorf("reading Kueue's webhooks: %w", err)
			}
			validating.Name = "kueue-" + validating.Name
			validating.Webhooks = slices.DeleteFunc(validating.Webhooks, func(w admissionregistrationv1.ValidatingWebhook) bool {
				return !hooks.wanted(w.Rules)
			})
			for i := range validating.Webhooks {
				hook := &validating.Webhooks[i]
				hooks.useURL(&hook.ClientConfig)
				hook.MatchConditions = hooks.conditionsFor(hook.Rules)
			}
			obj = &validating
		default:
			continue
		}
		if err := createOrReplace(ctx, c, obj); err != nil {
			return err
		}
	}
}

// wanted reports whether a webhook is for Kueue's own objects or for an enabled integration.
func (h hooks) wanted(rules []admissionregistrationv1.RuleWithOperations) bool {
	for _, rule := range rules {
		for _, group := range rule.APIGroups {
			switch {
			case group == "kueue.x-k8s.io", group == "batch", isOfPodsOrApps(group),
				slices.ContainsFunc(h.frameworks, func(f string) bool { return strings.HasPrefix(f, group+"/") }):
				return true
			}
		}
	}
	return false
}

func isOfPodsOrApps(group string) bool { return group == "" || group == "apps" }

// conditionsFor limits the webhooks for pods, Deployments and StatefulSets. See Options.SeesAllPods.
func (h hooks) conditionsFor(rules []admissionregistrationv1.RuleWithOperations) []admissionregistrationv1.MatchCondition {
	if !slices.ContainsFunc(rules[0].APIGroups, isOfPodsOrApps) {
		return nil
	}
	conditions := []admissionregistrationv1.MatchCondition{
		{Name: "outside-the-system", Expression: fmt.Sprintf("!(request.namespace in ['kube-system', '%s'])", Namespace)},
	}
	if h.seesAllPods {
		return conditions
	}
	const namesQueue = "has(object.metadata.labels) && 'kueue.x-k8s.io/queue-name' in object.metadata.labels"
	const hasQueuedParent = "has(object.metadata.annotations) && 'kueue.x-k8s.io/pod-suspending-parent' in object.metadata.annotations"
	return append(conditions, admissionregistrationv1.MatchCondition{Name: "in-a-queue", Expression: namesQueue + " || " + hasQueuedParent})
}

// useURL replaces a webhook's Service by its URL.
func (h hooks) useURL(c *admissionregistrationv1.WebhookClientConfig) {
	if c.Service == nil || c.Service.Path == nil {
		return
	}
	url := h.host + *c.Service.Path
	*c = admissionregistrationv1.WebhookClientConfig{URL: &url, CABundle: h.ca}
}

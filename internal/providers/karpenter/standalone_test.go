package karpenter

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/dynamic/fake"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func object(t *testing.T, format string, args ...any) *unstructured.Unstructured {
	t.Helper()
	out := &unstructured.Unstructured{}
	must(t, yaml.Unmarshal(fmt.Appendf(nil, format, args...), &out.Object))
	return out
}

// onAWS returns the provider's kind with the default configuration and these offerings, and the error about them.
func onAWS(t *testing.T, offerings ...string) (*standalone, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "offerings.yaml")
	content := "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n"
	for _, fields := range offerings {
		content += `- {cost: 1, allocatable: {cpu: "2", vpc.amazonaws.com/efa: "1"}, domains: [{name: a, stock: 9}], ` + fields + "}\n"
	}
	must(t, os.WriteFile(path, []byte(content), 0o600))
	file, err := provider.ReadCatalogue(path, clock.RealClock{}, logr.Discard())
	must(t, err)
	config := configv1alpha1.AutoscalerConfiguration{Provider: configv1alpha1.ProviderConfig{Karpenter: &configv1alpha1.KarpenterProvider{
		NodeClass: configv1alpha1.NodeClassReference{Group: groupAWS, Kind: "EC2NodeClass", Name: "default"}}}}
	config.Default()
	k := &standalone{claims: &claims{file: file, config: config.Provider.Karpenter,
		client: fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{events: "EventList"})}}
	return k, k.refresh()
}

func TestASpotClaimHasItsAlternativesAndEFAButNoGracePeriod(t *testing.T) {
	const spot = ", labels: {karpenter.sh/capacity-type: spot}"
	k, err := onAWS(t, "name: one, instanceType: m5.large"+spot, "name: two, instanceType: m6.large"+spot)
	must(t, err)
	one := k.current.Load().byName["one"]
	instance := provider.Instance{Request: provider.Request{Offering: "one", Domain: "a", Labels: labelsIn(one, "a"), Allocatable: one.Allocatable, Alternatives: []string{"two"}}}
	must(t, k.Create(t.Context(), instance.Request, metav1.ObjectMeta{Name: "m"}))
	claim, err := k.client.Resource(nodeClaims).Get(t.Context(), "m", metav1.GetOptions{})
	must(t, err)
	if spec := fmt.Sprint(claim.Object["spec"]); !strings.Contains(spec, "values:[m5.large m6.large]") || !strings.Contains(spec, "efa:1") || strings.Contains(spec, "Grace") {
		t.Errorf("the spec is %s", spec)
	}
	claim.SetLabels(k.current.Load().byName["two"].Labels)
	k.Describe(claim, &instance)
	if instance.Offering != "two" {
		t.Errorf("m6.large was launched, but the offering is %s", instance.Offering)
	}
}

func TestASpotClaimHasItsOtherZonesAndTakesOnTheOneThatWasLaunched(t *testing.T) {
	const zone = corev1.LabelTopologyZone
	k, err := onAWS(t, "name: one, instanceType: m5.large, labels: {karpenter.sh/capacity-type: spot}")
	must(t, err)
	one := k.current.Load().byName["one"]
	one.Domains = []capacity.Domain{
		{Name: "first", Labels: map[string]string{zone: "a"}},
		{Name: "second", Labels: map[string]string{zone: "b"}},
		{Name: "with-own-label", Labels: map[string]string{zone: "c", "rack": "1"}},
	}
	instance := provider.Instance{Request: provider.Request{Offering: "one", Domain: "first", Labels: labelsIn(one, "first"), OtherDomains: []string{"second", "with-own-label"}}}
	must(t, k.Create(t.Context(), instance.Request, metav1.ObjectMeta{Name: "m"}))
	claim, err := k.client.Resource(nodeClaims).Get(t.Context(), "m", metav1.GetOptions{})
	must(t, err)
	if spec := fmt.Sprint(claim.Object["spec"]); !strings.Contains(spec, "values:[a b]") {
		t.Errorf("the spec is %s, want the zones a and b", spec)
	}
	claim.SetLabels(labelsIn(one, "second"))
	k.Describe(claim, &instance)
	if instance.Offering != "one" || instance.Domain != "second" || instance.Labels[zone] != "b" {
		t.Errorf("zone b was launched, but the instance is %+v", instance)
	}
}

func TestAnOfferingWithTheLabelOfANodePoolIsRejected(t *testing.T) {
	k, err := onAWS(t, "name: one, instanceType: a", "name: two, instanceType: b, labels: {karpenter.sh/nodepool: gpu}")
	if left := k.current.Load().offerings; len(left) != 1 || err == nil || !strings.Contains(err.Error(), `offerings[1].labels[karpenter.sh/nodepool]: "gpu"`) {
		t.Errorf("%d offerings are left, and the error is %v", len(left), err)
	}
}

func TestOnAWSAMachineIsComparedWithItsOwnPartOfTheNodeClass(t *testing.T) {
	k, err := onAWS(t, "name: one, instanceType: a, template: v1")
	must(t, err)
	const hashes = "karpenter.k8s.aws/ec2nodeclass-hash: %s, karpenter.k8s.aws/ec2nodeclass-hash-version: %s"
	claim := object(t, "{metadata: {annotations: {fleet.lucy.sh/security-groups: sg-1, fleet.lucy.sh/template: v1, "+hashes+"}}, status: {imageID: x86-1}}", "h1", "v4")
	for _, c := range []struct{ name, hash, version, images, group, template, want string }{
		{"another architecture has a new image", "h1", "v4", "{id: x86-1}, {id: arm-2}", "sg-1", "", ""},
		{"an upgrade of Karpenter", "h2", "v5", "{id: x86-1}", "sg-1", "", ""},
		{"an upgrade of Drover", "h1", "v4", "{id: x86-1}", "sg-1", "v1 default-0123456789", ""},
		{"another template in the file", "h1", "v4", "{id: x86-1}", "sg-1", "v0 default-0123456789", `"v0"`},
		{"its own image", "h1", "v4", "{id: x86-2}", "sg-1", "", "x86-1"},
		{"the spec", "h2", "v4", "{id: x86-1}", "sg-1", "", "has changed"},
		{"a security group", "h1", "v4", "{id: x86-1}", "sg-2", "", "sg-1"},
	} {
		k.setClass(object(t, "{metadata: {annotations: {"+hashes+"}}, status: {amis: [%s], securityGroups: [{id: %s}]}}", c.hash, c.version, c.images, c.group))
		must(t, k.refresh())
		instance := provider.Instance{Request: provider.Request{Offering: "one", Template: c.template}}
		k.Describe(claim, &instance)
		if got := instance.Outdated + k.current.Load().offerings[0].Template; !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s: it is outdated by %q, want %q", c.name, got, c.want)
		}
	}
}

func TestAFailedLaunchNamesTheNodeClassThatIsNotReady(t *testing.T) {
	k, err := onAWS(t, "name: one, instanceType: a")
	must(t, err)
	k.setClass(object(t, `{kind: EC2NodeClass, metadata: {name: default}, status: {conditions: [{type: Ready, status: "False", message: AMIsReady=False}]}}`))
	must(t, k.refresh())
	why, err := k.Deleted(t.Context(), provider.Ref{ID: "m"}, object(t, "{spec: {nodeClassRef: {name: default}}}"))
	if err != nil || why != "EC2NodeClass default is not Ready: AMIsReady=False" {
		t.Errorf("the reason is %q, %v", why, err)
	}
}

func TestThrottlingIsNoFailedLaunch(t *testing.T) {
	for reason, fails := range map[string]bool{"RequestLimitExceeded": false, "InternalError": false, "Unauthorized": true, "VCPULimitExceeded": true} {
		if got := new(claims).Status(object(t, "{status: {conditions: [{type: Launched, status: Unknown, reason: %s}]}}", reason)); (got.Failed != "") != fails {
			t.Errorf("%s: the status is %+v", reason, got)
		}
	}
}

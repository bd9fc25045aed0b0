package integration

import (
	"context"
	"fmt"
	"os/exec"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/chart"
)

// This file has the cases of TestKueueQuotaFollowsStock that are about the administrator's numbers.

func editedQuotaReturnsAtOptOut(n *tenant) {
	n.addFollower(knownStock, 2)
	name := n.clusterQueue("queue").Name
	n.kubectl("patch", "clusterqueue", name, "--type=json", "-p",
		fmt.Sprintf(`[{"op":"replace","path":"/spec/resourceGroups/0/flavors/0/resources/0/nominalQuota","value":"%d"}]`, 5*gpusPerNode))
	n.awaitLowered("queue", 2)

	n.kubectl("annotate", "clusterqueue", name, followsAnnotation+"-")
	n.awaitWritten("queue", 5)
}

const followerManifest = `
apiVersion: kueue.x-k8s.io/v1beta2
kind: ClusterQueue
metadata: {name: %[1]s-queue, annotations: {fleet.lucy.sh/quota-follows-stock: "true"}}
spec:
  resourceGroups:
  - coveredResources: [nvidia.com/gpu]
    flavors: [{name: %[1]s, resources: [{name: nvidia.com/gpu, nominalQuota: "%[2]d"}]}]
`

func appliedQuotaIsTheAdministrators(n *tenant, command ...string) {
	apply := func(nodes int) {
		n.t.Helper()
		if out, err := kubectlWithInput(n.t.Context(), fmt.Sprintf(followerManifest, n.ns, nodes*gpusPerNode), append(command, "-f", "-")...); err != nil {
			n.t.Fatalf("%v\n%s", err, out)
		}
	}
	n.offerNodes(knownStock, 2)
	n.create(&kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: n.ns}, Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{tenantLabel: n.ns}}})
	for _, nodes := range []int{8, 8, 4} {
		apply(nodes)
		n.awaitLowered("queue", 2)
	}
	n.offerNodes(knownStock, 6)
	n.awaitWritten("queue", 4)

	// This manifest changes no number of the object.
	n.offerNodes(knownStock, 2)
	n.awaitLowered("queue", 2)
	apply(2)
	n.offerNodes(knownStock, 6)
	n.awaitWritten("queue", 2)
}

func restoredQuotaIsLeftAlone(n *tenant) {
	n.addFollower(knownStock, 2)
	for range 3 {
		n.awaitLowered("queue", 2)
		n.changeQueue("queue", func(cq *kueue.ClusterQueueSpec) {
			quotaOfNodes(ampleNodes)(cq, nil)
		})
	}
	n.awaitNotice("another writer keeps restoring")
	n.awaitWritten("queue", ampleNodes)
}

// The CRD of Kueue 0.19 lacks the field.
func overriddenQuotaIsLeftAlone(n *tenant) {
	n.addFollower(knownStock, 2)
	const field = "/spec/versions/1/schema/openAPIV3Schema/properties/status/properties/effectiveQuotas"
	n.kubectl("patch", "crd", "clusterqueues.kueue.x-k8s.io", "--type=json", "-p", "[{op: add, path: "+field+", value: {type: object}}]")
	// The API server takes a moment to use the schema, and this Kueue drops the field when it writes the status.
	eventually(n.t, "the queue is restored", func(ctx context.Context) (bool, string) {
		queue := n.clusterQueue("queue")
		err := n.client.Status().Patch(ctx, queue, client.RawPatch(types.MergePatchType, []byte(`{"status":{"effectiveQuotas":{}}}`)))
		return err == nil && queue.Annotations[writtenAnnotation] == "", fmt.Sprint(err)
	})
	n.awaitNotice("status.effectiveQuotas")
}

// awaitNotice waits for an Event that says why the queue is not lowered.
func (n *tenant) awaitNotice(why string) {
	n.t.Helper()
	eventually(n.t, "an Event says "+why, func(ctx context.Context) (bool, string) {
		var all corev1.EventList
		err := n.client.List(ctx, &all, client.MatchingFields{"reason": "QuotaNotLowered", "involvedObject.name": n.clusterQueue("queue").Name})
		return len(all.Items) > 0 && strings.Contains(all.Items[0].Message, why), fmt.Sprint(all.Items, err)
	})
}

// addFollowingCohort creates the tenant's Cohort, with quota in a flavor.
func (k *kueueCluster) addFollowingCohort(flavor string, nodes int64) *kueue.Cohort {
	k.t.Helper()
	cohort := &kueue.Cohort{ObjectMeta: metav1.ObjectMeta{Name: k.ns, Annotations: map[string]string{followsAnnotation: "true"}}}
	quota := kueue.ResourceQuota{Name: "nvidia.com/gpu", NominalQuota: *resource.NewQuantity(nodes*gpusPerNode, resource.DecimalSI)}
	cohort.Spec.ResourceGroups = []kueue.ResourceGroup{{
		CoveredResources: []corev1.ResourceName{quota.Name},
		Flavors:          []kueue.FlavorQuotas{{Name: kueue.ResourceFlavorReference(flavor), Resources: []kueue.ResourceQuota{quota}}},
	}}
	k.createForTest(cohort)
	return &kueue.Cohort{ObjectMeta: metav1.ObjectMeta{Name: k.ns}}
}

func quotaSurvivesTheManager(n *tenant) {
	n.offerNodes(knownStock, 3)
	n.addQueue("queue", quotaOfNodes(8), n.inCohort)
	n.addQueue("plain")
	n.followStock("queue")
	cohort := n.addFollowingCohort(n.ns+"-queue", 4)
	n.awaitLowered("queue", 2)
	n.awaitQuota(cohort, 1, true)
	n.expectLimitedRights(cohort)

	n.offerNodes(knownStock, 6)
	n.fleet.kill("manager")
	n.awaitLowered("queue", 4)
	n.awaitQuota(cohort, 2, true)

	for _, off := range []string{"kueue.enabled", "manager.enabled"} {
		refusal := off + ": must be true while the quota of ClusterQueue"
		_, err := chart.Helm(n.t.Context(), "template", "drover", chart.Dir, "--dry-run=server", "--is-upgrade", "--kubeconfig", env.cp.Kubeconfig(),
			"--api-versions", kueue.SchemeGroupVersion.String(), withKWOK, "--set", "kueue.enabled=true,"+off+"=false")
		if !strings.Contains(fmt.Sprint(err), refusal) {
			n.t.Errorf("the chart without %s: got error %v, want one with %q", off, err, refusal)
		}
	}

	if err := n.fleet.running["manager"].Kill(); err != nil {
		n.t.Fatal(err)
	}
	uninstall := exec.CommandContext(n.t.Context(), program(n.t, "manager"), "remove-marks", "--termination-wait=0s", "--kubeconfig", n.fleet.kubeconfig("uninstall"))
	if out, err := uninstall.CombinedOutput(); err != nil {
		n.t.Fatalf("%v\n%s", err, out)
	}
	n.awaitWritten("queue", 8)
	n.awaitQuota(cohort, 4, false)
}

// expectLimitedRights tries what the chart's policies have to refuse. The queue "queue" and the cohort are lowered.
func (n *tenant) expectLimitedRights(cohort *kueue.Cohort) {
	const (
		otherObject = "may change only objects"
		otherField  = "may change only spec.resourceGroups"
		noRecord    = `"annotations":{"` + writtenAnnotation + `":null}`
	)
	for _, account := range []string{"manager", "uninstall"} {
		config, err := clientcmd.BuildConfigFromFlags("", n.fleet.kubeconfig(account))
		if err != nil {
			n.t.Fatal(err)
		}
		own, err := client.New(config, client.Options{Scheme: n.client.Scheme(), DryRun: new(true)})
		if err != nil {
			n.t.Fatal(err)
		}
		for _, test := range []struct {
			object        client.Object
			patch, reason string
		}{
			{n.clusterQueue("plain"), `{"spec":{"resourceGroups":null}}`, otherObject},
			{n.clusterQueue("plain"), `{"metadata":{"annotations":{"` + followsAnnotation + `":"true"}}}`, otherObject},
			{n.clusterQueue("queue"), `{"metadata":{` + noRecord + `},"spec":{"stopPolicy":"Hold"}}`, otherField},
			{n.clusterQueue("queue"), `{"metadata":{` + noRecord + `,"labels":{"a":"b"}}}`, otherField},
			{n.clusterQueue("queue"), `{"metadata":{"annotations":null}}`, otherField},
			{cohort.DeepCopy(), `{"metadata":{` + noRecord + `},"spec":{"parentName":"other"}}`, otherField},
		} {
			eventually(n.t, fmt.Sprintf("%s is refused to drover-%s", test.patch, account), func(ctx context.Context) (bool, string) {
				answer := fmt.Sprint(own.Patch(ctx, test.object, client.RawPatch(types.MergePatchType, []byte(test.patch))))
				return strings.Contains(answer, test.reason), answer
			})
		}
	}
}

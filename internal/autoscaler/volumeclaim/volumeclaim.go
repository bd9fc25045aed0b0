// Package volumeclaim takes the autoscaler's state over from a StatefulSet with a volume claim, in which earlier charts stored it.
//
// A Job mounts the claim and calls Claim.Move. The autoscaler's init container calls Claim.CheckMoved. It reads the cluster itself, so it
// also holds for tools that render the chart without a cluster, and cannot know that they have to add the Job.
package volumeclaim

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1apply "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/client-go/kubernetes"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/base/blobstore"
)

const (
	setName   = "drover-autoscaler"
	podName   = setName + "-0"
	claimName = "state-" + podName
	// annotationMovedTo is on a claim whose state was moved, and has the URL of the target. The chart reads it, too.
	annotationMovedTo = "drover.sh/state-moved-to"
	// Directory is the URL at which the StatefulSet had its state by default.
	Directory = "file:///var/lib/drover"
)

// Claim is the volume claim of the autoscaler's StatefulSet. Neither has to exist.
type Claim struct {
	Client    kubernetes.Interface
	Namespace string
}

// Move moves the state from the URL of the mounted claim to another URL, and returns the number of objects. It can be repeated.
func (c Claim) Move(ctx context.Context, from, to string) (int, error) {
	if err := c.checkStatefulSetIsGone(ctx); err != nil {
		return 0, err
	}
	state, err := store.Open(ctx, to)
	if err != nil {
		return 0, err
	}
	defer func() { _ = state.Close() }()
	moved, err := state.MoveFrom(ctx, from)
	if errors.Is(err, blobstore.ErrOccupied) {
		return 0, fmt.Errorf("both the volume claim %s and %s have a state. If the autoscaler has last used the claim, delete the objects "+
			"of the other state, and upgrade again. Only if the claim is outdated, run: %s", claimName, to, c.deletion())
	}
	if err != nil {
		return 0, err
	}
	annotated := corev1apply.PersistentVolumeClaim(claimName, c.Namespace).WithAnnotations(map[string]string{annotationMovedTo: to})
	_, err = c.Client.CoreV1().PersistentVolumeClaims(c.Namespace).Apply(ctx, annotated, metav1.ApplyOptions{FieldManager: "drover-move-state", Force: true})
	if err != nil {
		return 0, fmt.Errorf("annotating the volume claim: %w", err)
	}
	return moved, nil
}

// CheckMoved returns an error with the steps to take, if an autoscaler with this configuration would run beside that of the StatefulSet,
// or would leave a state behind in the claim.
//
// isChosen says that the user has named the state. Earlier charts made a claim beside such a state, too, and did not use it. In contrast,
// clusters in the default state can be left over from an earlier installation.
func (c Claim) CheckMoved(ctx context.Context, config *configv1alpha1.AutoscalerConfiguration, isChosen bool) error {
	if err := c.checkStatefulSetIsGone(ctx); err != nil {
		return err
	}
	claim, err := c.Client.CoreV1().PersistentVolumeClaims(c.Namespace).Get(ctx, claimName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("looking for a state in a volume claim: %w", err)
	}
	if !mayHaveState(claim) || config.PreviousState != "" { // previousState names the place that has the state
		return nil
	}
	// After a rollback the state can be in the claim again, although that is annotated. The marks of that move make this call fail.
	isInUse, err := hasClusters(ctx, config.State)
	if err != nil {
		return errors.Join(c.notMoved(config.State), err)
	}
	if (isChosen && isInUse) || claim.Annotations[annotationMovedTo] != "" {
		return nil
	}
	return c.notMoved(config.State)
}

// mayHaveState reports whether the claim has a volume that its user still wants.
func mayHaveState(claim *corev1.PersistentVolumeClaim) bool {
	return claim.Spec.VolumeName != "" && claim.DeletionTimestamp == nil
}

func hasClusters(ctx context.Context, address string) (bool, error) {
	state, err := store.OpenMaintenance(ctx, address)
	if err != nil {
		return false, err
	}
	defer func() { _ = state.Close() }()
	clusters, err := state.Clusters(ctx)
	return len(clusters) > 0, err
}

// checkStatefulSetIsGone reads the StatefulSet before its pod, as it could create that again.
func (c Claim) checkStatefulSetIsGone(ctx context.Context) error {
	_, err := c.Client.AppsV1().StatefulSets(c.Namespace).Get(ctx, setName, metav1.GetOptions{})
	if err == nil {
		return fmt.Errorf("the StatefulSet of the earlier autoscaler still exists. If your tool does not prune objects, run: "+
			"kubectl delete statefulset -n %s %s", c.Namespace, setName)
	}
	if apierrors.IsNotFound(err) {
		_, err = c.Client.CoreV1().Pods(c.Namespace).Get(ctx, podName, metav1.GetOptions{})
	}
	if err == nil {
		return fmt.Errorf("the pod of the earlier autoscaler still exists. If its node is dead, run: kubectl delete pod -n %s %s --force", c.Namespace, podName)
	}
	if !apierrors.IsNotFound(err) {
		return fmt.Errorf("looking for the earlier autoscaler: %w", err)
	}
	return nil
}

func (c Claim) notMoved(to string) error {
	return fmt.Errorf("the state in the volume claim %s is not moved to %s. If there is a Job drover-move-state-*, wait for it, or read its log. "+
		"Otherwise, as with Argo CD, upgrade or sync again with the chart's value autoscaler.config.previousState=%s. "+
		"To start without that state, run: %s", claimName, to, Directory, c.deletion())
}

func (c Claim) deletion() string {
	return fmt.Sprintf("kubectl delete pvc -n %s %s", c.Namespace, claimName)
}

package playground

import (
	"context"
	"strings"
	"testing"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	policyclient "k8s.io/client-go/kubernetes/typed/policy/v1"
	"k8s.io/client-go/tools/clientcmd"
)

func TestTheManagerEvictsNoPodOfKubeSystem(t *testing.T) {
	p := startForTest(t, Options{})
	config, err := clientcmd.BuildConfigFromFlags("", p.managerKubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	manager := policyclient.NewForConfigOrDie(config)
	evict := func(ctx context.Context, namespace string) error {
		return manager.Evictions(namespace).Evict(ctx, &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "absent"}})
	}

	var answer error
	if err := wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, stepTimeout, true, func(ctx context.Context) (bool, error) {
		answer = evict(ctx, metav1.NamespaceSystem)
		return apierrors.IsForbidden(answer) && strings.Contains(answer.Error(), "drover-manager-evictions"), nil
	}); err != nil {
		t.Errorf("an eviction in kube-system gives %v, want a refusal by the chart's policy", answer)
	}
	if err := evict(t.Context(), metav1.NamespaceDefault); !apierrors.IsNotFound(err) {
		t.Errorf("an eviction in another namespace gives %v, want only that the pod is not found", err)
	}
}

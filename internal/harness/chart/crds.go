package chart

import (
	"context"
	"fmt"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
)

// RetryCRDDeletions annotates the CustomResourceDefinitions that are being deleted, every ten seconds until ctx ends. After a conflict,
// the API server's finalizer may not process one again until it changes, or until its informer's resync after five minutes.
func RetryCRDDeletions(ctx context.Context, config *rest.Config) {
	crds := metadata.NewForConfigOrDie(config).Resource(apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions"))
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		list, err := crds.List(ctx, metav1.ListOptions{})
		if err != nil {
			return // the next round tries again
		}
		for _, crd := range list.Items {
			if crd.DeletionTimestamp != nil {
				patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"test.drover.sh/retry":%q}}}`, crd.ResourceVersion)
				_, _ = crds.Patch(ctx, crd.Name, types.MergePatchType, patch, metav1.PatchOptions{}) // it may be gone
			}
		}
	}, 10*time.Second)
}

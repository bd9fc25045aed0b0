//go:build kubernetes1.37

package app

import (
	"k8s.io/client-go/tools/cache"
	kubeoptions "k8s.io/kubernetes/cmd/kube-scheduler/app/options"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/framework/runtime"
)

// nameInformers gives the informers the name that they have in kube-scheduler's metrics.
func nameInformers(flags *kubeoptions.Options) (err error) {
	flags.InformerName, err = cache.NewInformerName("kube-scheduler")
	return err
}

// indexGangs does nothing, as Coscheduling has no release for this version.
func indexGangs(runtime.Registry, []config.KubeSchedulerProfile) {}

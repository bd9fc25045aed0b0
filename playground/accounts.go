package playground

import (
	"context"

	"k8s.io/apiserver/pkg/authentication/user"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// createAccounts gives the manager and the coordinator the chart's roles and admission policies, which recognize them by their ServiceAccounts.
// kube-scheduler gets the rights that it has in any cluster.
func (p *Playground) createAccounts(ctx context.Context) (err error) {
	if p.KubeScheduler {
		p.kubeSchedulerKubeconfig, err = p.cp.KubeconfigForUser(user.KubeScheduler)
		if err != nil {
			return err
		}
	}
	files := chartFiles("manager", "service_account", "role", "role_bindings", "policy", "drained_nodes", "fallback")
	if p.Kueue {
		files = append(files, chartFiles("kueue", "role", "role_bindings", "policy")...)
	}
	p.managerKubeconfig, err = p.createAccount(ctx, "drover-manager", files)
	if err != nil {
		return err
	}
	if p.service != nil { // a cluster that uses the autoscaler of another has no coordinator
		return nil
	}
	files = chartFiles("coordinator", "service_account", "role", "role_bindings", "object_role", "member_role", "policy", "mutating_policy")
	p.coordinatorKubeconfig, err = p.createAccount(ctx, "drover-coordinator", append(files, stories+"coordinator.yaml"))
	return err
}

// createAccount creates the objects in some files, and returns a kubeconfig for a ServiceAccount.
func (p *Playground) createAccount(ctx context.Context, name string, files []string) (kubeconfig string, err error) {
	args := []string{"create"}
	for _, file := range files {
		args = append(args, "-f", file)
	}
	if _, err := p.kubectl(ctx, args...); err != nil {
		return "", err
	}
	return p.cp.KubeconfigForUser("system:serviceaccount:" + fleetv1alpha1.SystemNamespace + ":" + name)
}

func chartFiles(folder string, names ...string) (files []string) {
	for _, name := range names {
		files = append(files, "manifests/chart/"+folder+"/"+name+".yaml")
	}
	return files
}

// Command karpenter is Karpenter with its kwok cloud provider, for tests. The file $MACHINES_FILE, which is read for each launch, configures stock,
// latency and failures:
//
//	{"stock": {"m5.large/zone-a": 8}, "latency": "1s", "failure": "quota exceeded"}
//
// An instance type without an entry in stock is unlimited. Without the variable, the cloud provider is unchanged.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kwok "sigs.k8s.io/karpenter/kwok/cloudprovider"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/cloudprovider/overlay"
	"sigs.k8s.io/karpenter/pkg/controllers"
	"sigs.k8s.io/karpenter/pkg/controllers/state"
	"sigs.k8s.io/karpenter/pkg/operator"
)

func main() {
	ctx, op := operator.NewOperator()
	types, err := kwok.ConstructInstanceTypes(ctx)
	if err != nil {
		fmt.Fprintln(os.Stderr, "reading instance types:", err)
		os.Exit(1)
	}
	cloud := &machines{CloudProvider: kwok.NewCloudProvider(ctx, op.GetClient(), types), client: op.GetClient(), file: os.Getenv("MACHINES_FILE"), launching: map[string]string{}}
	decorated := overlay.Decorate(cloud, op.GetClient(), op.InstanceTypeStore)
	op.WithControllers(ctx, controllers.NewControllers(ctx, op.Manager, op.Clock, op.GetClient(), op.EventRecorder, decorated, cloud,
		state.NewCluster(op.Clock, op.GetClient(), decorated), op.InstanceTypeStore)...).Start(ctx)
}

// machines is the kwok cloud provider with the settings of the file.
type machines struct {
	cloudprovider.CloudProvider
	client client.Client
	file   string
	mu     sync.Mutex
	// launching has the type and zone of claims whose Nodes may not exist yet.
	launching map[string]string
}

type settings struct {
	Stock   map[string]int  `json:"stock"`
	Latency metav1.Duration `json:"latency"`
	Failure string          `json:"failure"`
}

// Create implements cloudprovider.CloudProvider.
func (m *machines) Create(ctx context.Context, claim *v1.NodeClaim) (*v1.NodeClaim, error) {
	if m.file == "" {
		return m.CloudProvider.Create(ctx, claim)
	}
	var s settings
	data, err := os.ReadFile(m.file)
	if err == nil {
		err = json.Unmarshal(data, &s)
	}
	if err != nil {
		return nil, fmt.Errorf("MACHINES_FILE: %w", err)
	}
	if s.Failure != "" {
		return nil, errors.New(s.Failure)
	}
	time.Sleep(s.Latency.Duration)
	if existing, err := m.take(ctx, claim, s.Stock); existing != nil || err != nil {
		return existing, err
	}
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.launching, claim.Name)
	}()
	created, err := m.CloudProvider.Create(ctx, claim)
	if err != nil {
		return nil, err
	}
	// As with the cloud providers of AWS and GCP, the label is set even without a NodePool.
	created.Labels = maps.Clone(created.Labels)
	created.Labels[v1.NodePoolLabelKey] = claim.Labels[v1.NodePoolLabelKey]
	// The kwok cloud provider creates the Node, which is the instance, in the background.
	return created, wait.PollUntilContextTimeout(ctx, 20*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) {
		_, err := m.Get(ctx, created.Status.ProviderID)
		return err == nil, nil
	})
}

// take takes a machine from the stock. It returns the claim's instance if there is one already: Karpenter may have stopped before it updated the claim.
func (m *machines) take(ctx context.Context, claim *v1.NodeClaim, stock map[string]int) (*v1.NodeClaim, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	instances, err := m.List(ctx)
	if err != nil {
		return nil, err
	}
	places := maps.Clone(m.launching)
	for _, i := range instances {
		if i.Labels[corev1.LabelHostname] == claim.Name {
			return i, nil
		}
		places[i.Labels[corev1.LabelHostname]] = i.Labels[corev1.LabelInstanceTypeStable] + "/" + i.Labels[corev1.LabelTopologyZone]
	}
	at := requirement(claim, corev1.LabelInstanceTypeStable) + "/" + requirement(claim, corev1.LabelTopologyZone)
	used := 0
	for _, other := range places {
		if other == at {
			used++
		}
	}
	if limit, limited := stock[at]; limited && used >= limit {
		return nil, cloudprovider.NewInsufficientCapacityError(fmt.Errorf("all %d of %s are in use", limit, at))
	}
	m.launching[claim.Name] = at
	return nil, nil
}

// Delete implements cloudprovider.CloudProvider. The kwok cloud provider does not delete Nodes that are not registered.
func (m *machines) Delete(ctx context.Context, claim *v1.NodeClaim) error {
	err := m.client.Delete(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: strings.TrimPrefix(claim.Status.ProviderID, "kwok://")}})
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	return cloudprovider.NewNodeClaimNotFoundError(errors.New("the instance is terminated"))
}

func requirement(claim *v1.NodeClaim, key string) string {
	for _, r := range claim.Spec.Requirements {
		if r.Key == key && len(r.Values) == 1 {
			return r.Values[0]
		}
	}
	return ""
}

package booking

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// A Question asks whether nodes are to be launched for a ProvisioningRequest that Kueue has made for a workload with quota.
type Question struct {
	Request  *autoscalingv1.ProvisioningRequest
	Workload *kueue.Workload
	// TimedOut: the request has failed for lack of capacity, and Kueue waits before it makes the next one.
	TimedOut bool
	// Timeout is how long the request waits for its nodes.
	Timeout time.Duration
}

// Advice is the answer to the questions of one pass.
type Advice struct {
	// Answers are by the UID of the request.
	Answers map[types.UID]Answer
	// Order has the UIDs of the requests in the order in which they get room.
	Order []types.UID
	// Again is when to ask again without an event; zero: never.
	Again time.Time
}

// An Answer is about one request. The zero value lets it go on.
type Answer struct {
	// Withheld is why no node is to be launched for the request; empty if nodes are.
	Withheld string
	// Behind: the request is withheld because the stock is kept for another workload, and not for the sake of another flavor.
	Behind bool
	// Keeps are the nodes whose room the request keeps from later ones, even if it is too little.
	Keeps []string
	// Note is added to the request's message.
	Note string
}

// An Advisor moves workloads whose flavors have no capacity to other flavors, and lets large ones collect nodes. It is called with the lock
// of the claims held.
type Advisor func(context.Context, *Cluster, []Question) (Advice, error)

// SetAdvisor makes an advisor answer for the claims. It and Advise are not methods, as those of Claims are public.
func SetAdvisor(c *Claims, a Advisor) {
	c.Lock()
	defer c.Unlock()
	c.advisor = a
}

// Advise asks the advisor of the claims. Without one, nothing is withheld. The caller has the lock.
func Advise(ctx context.Context, c *Claims, in *Cluster, questions []Question) (Advice, error) {
	if c.advisor == nil || len(questions) == 0 {
		return Advice{}, nil
	}
	return c.advisor(ctx, in, questions)
}

// An Asker returns the questions that the class has at the moment. It is called with the lock of the claims held, and reads only caches.
type Asker func(context.Context, *Cluster) ([]Question, error)

// SetAsker lets the admission check see the requests that wait, so that it leaves them the nodes that they launch or collect.
func SetAsker(c *Claims, a Asker) {
	c.Lock()
	defer c.Unlock()
	c.asker = a
}

// Questions returns the questions of the asker, if there is one. The caller has the lock.
func Questions(ctx context.Context, c *Claims, in *Cluster) ([]Question, error) {
	if c.asker == nil {
		return nil, nil
	}
	return c.asker(ctx, in)
}

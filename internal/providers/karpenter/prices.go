package karpenter

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/objects"
)

const (
	// The label and the port name of Karpenter's pods, as in its chart.
	karpenterPods = "app.kubernetes.io/name=karpenter"
	metricsPort   = "http-metrics"
	// staleAfter is longer than a new leader of Karpenter needs to publish prices.
	staleAfter = 3 * time.Minute
)

// direct ignores the proxy in the environment, which is for addresses outside of the cluster.
var direct = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: callTimeout}

// prices follows the prices and the availability in the metrics of Karpenter on AWS. Only its leader has them. While there is none, the
// last ones stay valid.
type prices struct {
	*claims
	mu     sync.Mutex
	market *ec2.Market
	// failure is the error of the last attempt, and goodAt the time of the last success, or else of the start.
	failure error
	goodAt  time.Time
	// reported is market before old stock-outs are retried.
	reported  *ec2.Market
	stockOuts ec2.StockOuts
	// nodeRepair and noOverlays follow the feature gates of Karpenter's pods.
	nodeRepair, noOverlays atomic.Bool
}

func (p *prices) run(ctx context.Context, changed func()) {
	for ctx.Err() == nil {
		p.refresh(ctx)
		changed()
		select {
		case <-ctx.Done():
		case <-p.clock.After(p.config.NodePools.PricePeriod.Duration):
		}
	}
}

func (p *prices) refresh(ctx context.Context) {
	market, err := p.read(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failure = err
	if err == nil || p.goodAt.IsZero() {
		p.goodAt = p.clock.Now()
	}
	if err == nil && !reflect.DeepEqual(market, p.reported) {
		p.reported = market
	}
	if p.reported == nil {
		return
	}
	market = p.stockOuts.Retry(p.reported, p.clock.Now())
	if !reflect.DeepEqual(market, p.market) {
		p.market = market
	}
}

// get returns the last prices. The pointer changes when they do.
func (p *prices) get(retries bool) (*ec2.Market, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.market != nil && retries:
		return p.market, nil
	case p.market != nil:
		return p.reported, nil
	case p.failure == nil:
		return nil, fmt.Errorf("prices: %w", errNotListed)
	}
	return nil, p.failure
}

// expected reports whether there are no prices yet, but may be soon: Karpenter may be starting, too.
func (p *prices) expected() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.market == nil && p.clock.Since(p.goodAt) <= staleAfter
}

// notes returns how Drover's view of the instance types of a node class may differ from Karpenter's.
func (p *prices) notes(class configv1alpha1.NodeClassReference) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if class.Group == groupAWS && p.failure != nil && p.clock.Since(p.goodAt) > staleAfter {
		return []string{fmt.Sprintf("Drover plans with the prices of %s: %v", p.goodAt.UTC().Format(time.RFC3339), p.failure)}
	}
	return nil
}

// read asks Karpenter's pods until one has prices.
func (p *prices) read(ctx context.Context) (*ec2.Market, error) {
	namespace := p.config.NodePools.Namespace
	listCtx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	list, err := p.client.Resource(pods).Namespace(namespace).List(listCtx, metav1.ListOptions{LabelSelector: karpenterPods})
	if err != nil {
		return nil, fmt.Errorf("listing Karpenter's pods: %w", err)
	}
	p.nodeRepair.Store(hasGate(list.Items, "NodeRepair=true"))
	p.noOverlays.Store(hasGate(list.Items, "NodeOverlay=false"))
	if p.metricsService != "" {
		return p.readService(ctx, len(list.Items))
	}
	for i := range list.Items {
		if address := metricsAddress(&list.Items[i]); address != "" {
			market, failure := scrape(ctx, direct, "http://"+address+"/metrics")
			if failure == nil {
				return market, nil
			}
			err = errors.Join(err, fmt.Errorf("reading prices from pod %s: %w", list.Items[i].GetName(), failure))
		}
	}
	if err == nil {
		err = fmt.Errorf("provider.karpenter.nodePools.namespace: %q has no running pod with the label %s and the port %s", namespace, karpenterPods, metricsPort)
	}
	return nil, err
}

// triesPerPod makes it unlikely that a read misses the leader: the API server chooses a pod of the Service at random.
const triesPerPod = 5

// readService asks Karpenter's Service through the API server. The pods' addresses may mean nothing outside of their cluster.
func (p *prices) readService(ctx context.Context, pods int) (market *ec2.Market, err error) {
	config, err := objects.RESTConfig(p.config.Kubeconfig)
	if err != nil {
		return nil, err
	}
	config.Timeout = callTimeout
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, err
	}
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	url := server.JoinPath("api/v1/namespaces", p.config.NodePools.Namespace, "services", p.metricsService+":"+metricsPort, "proxy/metrics")
	for range max(triesPerPod*pods, 1) {
		if market, err = scrape(ctx, client, url.String()); !errors.Is(err, ec2.ErrNoPrices) {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("metricsService: %q: reading prices through the API server: %w", p.metricsService, err)
	}
	return market, nil
}

// hasGate reports whether one of Karpenter's pods has the setting of a feature gate in its environment or its arguments.
func hasGate(pods []unstructured.Unstructured, setting string) bool {
	return slices.ContainsFunc(pods, func(pod unstructured.Unstructured) bool {
		return strings.Contains(fmt.Sprint(items(pod.Object, "spec", "containers")), setting)
	})
}

// metricsAddress is empty for a pod that serves no metrics. One that has ended keeps its IP address, which another pod may have now.
func metricsAddress(pod *unstructured.Unstructured) string {
	ip := text(pod.Object, "status", "podIP")
	phase := text(pod.Object, "status", "phase")
	for _, container := range items(pod.Object, "spec", "containers") {
		for _, port := range items(container, "ports") {
			if port["name"] == metricsPort && ip != "" && phase != "Failed" && phase != "Succeeded" {
				return net.JoinHostPort(ip, fmt.Sprint(port["containerPort"]))
			}
		}
	}
	return ""
}

func scrape(ctx context.Context, client *http.Client, url string) (*ec2.Market, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", request.URL, response.Status)
	}
	return ec2.ReadMetrics(response.Body)
}

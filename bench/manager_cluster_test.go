package bench

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/streaming"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	restwatch "k8s.io/client-go/rest/watch"
	kubeconfigv1 "k8s.io/client-go/tools/clientcmd/api/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/services"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/pending"
)

// podsOfWorkload is also the number of pods on a node of a generatedCluster.
const podsOfWorkload = 50

// generatedCluster computes running pods, each with a request, and their nodes. It stores none of them.
type generatedCluster struct {
	// inGangs: the workloads are PodGroups of Volcano. Otherwise they are Deployments, which get services.Rules in turn.
	inGangs bool
	typical corev1.Pod

	pods, requests, nodes, podGroups *generatedKind
}

func newGeneratedCluster(b *testing.B, pods int, inGangs bool) *generatedCluster {
	b.Helper()
	c := &generatedCluster{inGangs: inGangs}
	if err := yaml.Unmarshal([]byte(typicalPod), &c.typical); err != nil {
		b.Fatal(err)
	}
	c.pods = &generatedKind{runtime.ContentTypeProtobuf, pods, c.pod, make(chan watch.Event)}
	c.requests = &generatedKind{runtime.ContentTypeJSON, pods, c.request, make(chan watch.Event)}
	c.nodes = &generatedKind{runtime.ContentTypeProtobuf, pods / podsOfWorkload, c.node, nil}
	c.podGroups = &generatedKind{runtime.ContentTypeJSON, pods / podsOfWorkload, c.podGroup, nil}
	return c
}

// serve starts a proxy that passes all other kinds to the round's API server, and returns its kubeconfig.
func (c *generatedCluster) serve(r *peerRound) string {
	r.b.Helper()
	target, err := url.Parse(r.cp.Config().Host)
	if err != nil {
		r.b.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	if proxy.Transport, err = rest.TransportFor(r.cp.Config()); err != nil {
		r.b.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/", proxy)
	mux.Handle("/api/v1/pods", c.pods)
	mux.Handle("/api/v1/nodes", c.nodes)
	mux.Handle("/apis/"+fleetv1alpha1.GroupVersion.String()+"/capacityrequests", c.requests)
	if c.inGangs {
		mux.Handle("/apis/scheduling.volcano.sh/v1beta1/podgroups", c.podGroups)
	}
	server := httptest.NewServer(mux)
	r.b.Cleanup(server.Close)
	return r.write("proxy.kubeconfig", kubeconfigv1.Config{
		Clusters:       []kubeconfigv1.NamedCluster{{Name: "proxy", Cluster: kubeconfigv1.Cluster{Server: server.URL}}},
		Contexts:       []kubeconfigv1.NamedContext{{Name: "proxy", Context: kubeconfigv1.Context{Cluster: "proxy"}}},
		CurrentContext: "proxy",
	})
}

func generatedUID(kind byte, i int) types.UID {
	return types.UID(fmt.Sprintf("%08x-0000-4000-8000-%012x", kind, i))
}

func workloadKey(i int) client.ObjectKey {
	return client.ObjectKey{Namespace: fmt.Sprint("team-", i%100), Name: fmt.Sprint("application-", i)}
}

func (c *generatedCluster) pod(i int) client.Object {
	const hash = "7c9e1b3d5f"
	workload := i / podsOfWorkload
	key := workloadKey(workload)
	p := c.typical.DeepCopy()
	p.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}
	p.Namespace = key.Namespace
	p.GenerateName = key.Name + "-" + hash + "-"
	p.Name = fmt.Sprintf("%s%05x", p.GenerateName, i)
	p.UID = generatedUID('p', i)
	p.Labels = map[string]string{
		"app": key.Name, "app.kubernetes.io/name": key.Name, "app.kubernetes.io/instance": key.Name, "app.kubernetes.io/version": "1.42.3",
		"app.kubernetes.io/managed-by": "Helm", "helm.sh/chart": "application-1.42.3", appsv1.DefaultDeploymentUniqueLabelKey: hash,
	}
	p.Spec.NodeName = nodeName(i % c.nodes.count)
	requests := list("250m", fmt.Sprintf("%dKi", 1<<18+workload)) // each workload has its own profile
	p.Spec.Containers[0].Resources = corev1.ResourceRequirements{Requests: requests, Limits: list("1", "1Gi")}
	owner := metav1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: key.Name + "-" + hash, UID: generatedUID('w', workload), Controller: new(true)}
	if c.inGangs {
		owner.APIVersion = "batch.volcano.sh/v1alpha1"
		owner.Kind = "Job"
		p.Spec.SchedulerName = "volcano"
		p.Annotations[pending.AnnotationVolcano] = key.Name
		p.Labels["volcano.sh/task-index"] = fmt.Sprint(i % podsOfWorkload)
	} else {
		services.Rules[workload%len(services.Rules)].Constrain(&p.Spec, key.Name)
	}
	p.OwnerReferences = []metav1.OwnerReference{owner}
	return p
}

func (c *generatedCluster) request(i int) client.Object {
	return acknowledgedRequest(c.pod(i).(*corev1.Pod), i)
}

func acknowledgedRequest(p *corev1.Pod, i int) *fleetv1alpha1.CapacityRequest {
	request := demand.RequestFor(p, podneeds.ProfileOfPod(p))
	request.UID = generatedUID('r', i)
	request.Status.Phase = fleetv1alpha1.CapacityRequestAcknowledged
	return request
}

func (c *generatedCluster) node(i int) client.Object {
	n := &corev1.Node{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}}
	n.Name = nodeName(i)
	n.UID = generatedUID('n', i)
	n.Labels = zoneLabels(i)
	for _, key := range []string{corev1.LabelHostname, fleetv1alpha1.LabelProvisioned, fleetv1alpha1.LabelMachine} {
		n.Labels[key] = n.Name
	}
	room := list("16", "64Gi")
	room[corev1.ResourcePods] = resource.MustParse("110")
	n.Status = corev1.NodeStatus{Capacity: room, Allocatable: room, Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}
	return n
}

func (c *generatedCluster) podGroup(i int) client.Object {
	key := workloadKey(i)
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "scheduling.volcano.sh/v1beta1", "kind": "PodGroup",
		"metadata": map[string]any{"namespace": key.Namespace, "name": key.Name},
		"spec":     map[string]any{"minMember": podsOfWorkload},
		"status":   map[string]any{"phase": "Running"},
	}}
}

// generatedKind serves one watch at a time, with a streaming list.
type generatedKind struct {
	mediaType string
	count     int
	object    func(i int) client.Object
	// events are sent after the list. An error ends the watch.
	events chan watch.Event
}

func (k *generatedKind) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("watch") != "true" {
		http.Error(w, "only watches are generated", http.StatusNotImplemented)
		return
	}
	w.Header().Set("Content-Type", k.mediaType+";stream=watch")
	format, _ := runtime.SerializerInfoForMediaType(clientscheme.Codecs.SupportedMediaTypes(), k.mediaType)
	stream := format.StreamSerializer
	encoder := restwatch.NewEncoder(streaming.NewEncoder(stream.NewFrameWriter(w), stream), format.Serializer)
	if r.FormValue("sendInitialEvents") == "true" && k.list(encoder) != nil {
		return
	}
	for http.NewResponseController(w).Flush() == nil {
		select {
		case <-r.Context().Done():
			return
		case event := <-k.events:
			if encoder.Encode(&event) != nil || event.Type == watch.Error {
				return
			}
		}
	}
}

func (k *generatedKind) list(encoder *restwatch.Encoder) error {
	for i := range k.count {
		if err := encoder.Encode(new(watchEvent(watch.Added, k.object(i)))); err != nil {
			return err
		}
	}
	end := k.object(0)
	end.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
	return encoder.Encode(new(watchEvent(watch.Bookmark, end)))
}

func watchEvent(kind watch.EventType, object client.Object) watch.Event {
	object.SetResourceVersion("100000000")
	return watch.Event{Type: kind, Object: object}
}

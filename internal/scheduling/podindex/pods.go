package podindex

import (
	"iter"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	fwk "k8s.io/kube-scheduler/framework"
)

// A bucket stands for the pods of a namespace that have a label. The namespace may be metav1.NamespaceAll.
type bucket struct {
	namespace, key string
	// value is empty if anyValue.
	value    string
	anyValue bool
}

// These keys of a bucket are not valid as keys of a label.
const (
	// everyPodKey stands for all pods, with anyValue.
	everyPodKey = "/everyPod"
	// controllerKey has the UID of the pod's controller as its value.
	controllerKey = "/controller"
)

// A dimension stands for the buckets of one key, either for each namespace or for all namespaces together.
type dimension struct {
	key                     string
	allNamespaces, anyValue bool
}

func (b bucket) dimension() dimension {
	return dimension{key: b.key, allNamespaces: b.namespace == metav1.NamespaceAll, anyValue: b.anyValue}
}

// bucketsOf returns all buckets that the pod belongs to.
func bucketsOf(pod *corev1.Pod) iter.Seq[bucket] {
	return func(yield func(bucket) bool) {
		inBoth := func(b bucket) bool {
			own := b
			own.namespace = pod.Namespace
			return yield(b) && yield(own)
		}
		for key, value := range pod.Labels {
			if !inBoth(bucket{key: key, value: value}) || !inBoth(bucket{key: key, anyValue: true}) {
				return
			}
		}
		if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && !inBoth(bucket{key: controllerKey, value: string(owner.UID)}) {
			return
		}
		inBoth(bucket{key: everyPodKey, anyValue: true})
	}
}

// boundPod is a pod of the snapshot.
type boundPod struct {
	info     fwk.PodInfo
	node     *Node
	priority int32
	// terms is nil if the pod has no affinity to pods, and no anti-affinity.
	terms *indexedTerms
	// shownIn is the stamp of the last View that has the pod.
	shownIn uint64
}

// indexedTerms is what the index knows about the affinity terms of a bound pod.
type indexedTerms struct {
	// buckets have all pods that the terms can select.
	buckets      []bucket
	topologyKeys []string
}

// podsByBucket has no empty sets.
type podsByBucket map[bucket]sets.Set[*boundPod]

func (m podsByBucket) insert(b bucket, p *boundPod) {
	if m[b] == nil {
		m[b] = sets.New[*boundPod]()
	}
	m[b].Insert(p)
}

func (m podsByBucket) remove(b bucket, p *boundPod) {
	if m[b].Delete(p).Len() == 0 {
		delete(m, b)
	}
}

// maxDimensions is the number of dimensions at which the index of labels starts anew. It frees the keys that no selector uses any more.
const maxDimensions = 1000

type podIndex struct {
	// byLabel has the pods in each bucket of the dimensions. Most labels are in no selector, and many differ for each pod. So a
	// dimension is only indexed once a selector reads it.
	byLabel    podsByBucket
	dimensions sets.Set[dimension]
	// byTerm has, for each bucket, the pods with a term that can select its pods.
	byTerm podsByBucket
	// aloneOnHost has the pods with a required anti-affinity by host name.
	aloneOnHost sets.Set[*boundPod]
	// count is the number of all pods.
	count int
	// stamp is the highest boundPod.shownIn.
	stamp uint64
}

func newPodIndex() podIndex {
	return podIndex{byLabel: podsByBucket{}, dimensions: sets.New[dimension](), byTerm: podsByBucket{}, aloneOnHost: sets.New[*boundPod]()}
}

func (x *podIndex) add(n *Node, info fwk.PodInfo) *boundPod {
	pod := info.GetPod()
	p := &boundPod{info: info, node: n, priority: lowestPriorityOf(pod)}
	x.count++
	for b := range bucketsOf(pod) {
		if x.dimensions.Has(b.dimension()) {
			x.byLabel.insert(b, p)
		}
	}
	for _, term := range append(requiredTerms(pod), preferredTerms(pod)...) {
		x.addTerm(p, term)
	}
	for _, term := range info.GetRequiredAntiAffinityTerms() {
		if term.TopologyKey == corev1.LabelHostname {
			x.aloneOnHost.Insert(p)
		}
	}
	return p
}

func (x *podIndex) addTerm(p *boundPod, term *corev1.PodAffinityTerm) {
	if p.terms == nil {
		p.terms = &indexedTerms{}
	}
	p.terms.topologyKeys = append(p.terms.topologyKeys, term.TopologyKey)
	termsIn := func(b bucket) int { return x.byTerm[b].Len() }
	buckets, _ := selectionOfTerm(p.info.GetPod(), term).smallestCover(termsIn)
	for _, b := range buckets {
		p.terms.buckets = append(p.terms.buckets, b)
		x.byTerm.insert(b, p)
	}
}

func (x *podIndex) remove(p *boundPod) {
	x.count--
	for b := range bucketsOf(p.info.GetPod()) {
		if x.dimensions.Has(b.dimension()) {
			x.byLabel.remove(b, p)
		}
	}
	if p.terms == nil {
		return
	}
	for _, b := range p.terms.buckets {
		x.byTerm.remove(b, p)
	}
	x.aloneOnHost.Delete(p)
}

// podsWith returns the pods in a bucket. The first call for a dimension reads all pods.
func (c *Cluster) podsWith(b bucket) sets.Set[*boundPod] {
	if !c.pods.dimensions.Has(b.dimension()) {
		c.addDimension(b.dimension())
	}
	return c.pods.byLabel[b]
}

func (c *Cluster) addDimension(d dimension) {
	if c.pods.dimensions.Len() >= maxDimensions {
		clear(c.pods.dimensions)
		clear(c.pods.byLabel)
	}
	c.pods.dimensions.Insert(d)
	for _, n := range c.nodes {
		for _, p := range n.pods {
			for b := range bucketsOf(p.info.GetPod()) {
				if b.dimension() == d {
					c.pods.byLabel.insert(b, p)
				}
			}
		}
	}
}

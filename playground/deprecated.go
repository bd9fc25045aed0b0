package playground

import (
	"path/filepath"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// Names of Drover's programs, and of their logs.
//
// Deprecated: Write the names as strings. No function of this package takes them.
const (
	Autoscaler = "drover-autoscaler"
	Manager    = "drover-manager"
	Scheduler  = "drover-scheduler"
)

// ClusterID is the id of the playground's own cluster.
//
// Deprecated: Write "playground".
const ClusterID = clusterID

// HasKueue reports whether the Kueue manager runs.
//
// Deprecated: Use the field Kueue.
func (p *Playground) HasKueue() bool { return p.Kueue }

// LogDir returns the directory with the logs of Drover's programs.
//
// Deprecated: Use the directory logs in Options.Dir.
func (p *Playground) LogDir() string { return filepath.Join(p.Dir, "logs") }

// SetOfferings replaces the provider's offerings. The autoscaler reads them without a restart.
//
// Deprecated: Use StoryRun.SetRacks, or edit playground/stories/offerings.yaml.
func (p *Playground) SetOfferings(offerings []configv1alpha1.Offering) error {
	return p.provider.writeOfferings(configv1alpha1.OfferingList{
		TypeMeta:  metav1.TypeMeta{APIVersion: configv1alpha1.GroupVersion.String(), Kind: "OfferingList"},
		Offerings: offerings,
	})
}

// Training returns the story about a job whose nodes have to share a rack.
//
// Deprecated: Use FindStories("training").
func Training() Story { return storyNamed("training") }

// Packing returns the story about small pods that share nodes.
//
// Deprecated: Use FindStories("packing").
func Packing() Story { return storyNamed("packing") }

// Stockout returns the story about more demand than stock.
//
// Deprecated: Use FindStories("stockout").
func Stockout() Story { return storyNamed("stockout") }

// Withdrawal returns the story about a job that ends beside another one.
//
// Deprecated: Use FindStories("withdrawal").
func Withdrawal() Story { return storyNamed("withdrawal") }

// ScaleFromZero returns the story about a cluster without nodes.
//
// Deprecated: Use FindStories("scale-from-zero").
func ScaleFromZero() Story { return storyNamed("scale-from-zero") }

// KueueHint returns the story about workloads with quota for all and nodes for some.
//
// Deprecated: Use FindStories("kueue").
func KueueHint() Story { return storyNamed("kueue") }

// Sharding returns the story about a sharded controller.
//
// Deprecated: Use FindStories("sharding").
func Sharding() Story { return storyNamed("sharding") }

func storyNamed(name string) Story { return Stories()[slices.Index(StoryNames(), name)] }

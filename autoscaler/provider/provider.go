// Package provider defines the interface between the autoscaler and the infrastructure that launches nodes: a cloud, bare
// metal, Karpenter, Cluster API, or the simulation with kwok.
//
// A provider identifies machines by the ID that the autoscaler has chosen. It never decides how many machines there are,
// never drains them, and never reads pods. The comments of Interface define the behaviour of each method, and package
// providertest checks it. Start reading at Interface.
package provider

import (
	"cmp"
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

// Ref identifies a machine.
type Ref struct {
	// ID is a DNS label, unique in the fleet. It is never reused for another machine.
	ID string
	// Cluster is the ID of the machine's cluster.
	Cluster string
}

// Request describes a machine to launch. It is complete, so that a provider need not store anything.
type Request struct {
	Ref
	// Offering and Domain are names from Offerings.
	Offering, Domain string
	// Labels, Allocatable and Taints of the node, as Offerings gave them when the machine was planned.
	Labels      map[string]string
	Allocatable capacity.Resources
	Taints      []corev1.Taint
	// RequestedAt is when the machine was planned. It is the same in repeated requests.
	RequestedAt time.Time
	// Group: either all machines with the same Group are launched, or none. Empty: the machine is launched independently.
	Group string
	// Template is that of the offering when the machine was planned.
	Template string
	// Alternatives are offerings that the provider may launch instead. They are Interchangeable with Offering. OtherDomains are further domains
	// in which it may launch any of these offerings. A repeated request may lack both.
	Alternatives []string `json:",omitempty"`
	OtherDomains []string `json:"-"`
	// FromDrivers are the resources in Allocatable that a DRA driver may provide in this cluster. The Node then never reports them, so a
	// provider must not wait for them. They are not stored, and a repeated request may have others.
	FromDrivers []corev1.ResourceName `json:"-"`
	// Unrequested are the devices in Allocatable that no planned pod requests. The cluster may have no plugin for them, so a provider must not
	// wait for them either. They are not stored.
	Unrequested []corev1.ResourceName `json:"-"`
}

// EventType is what has happened to a machine.
type EventType string

// Types of Event.
const (
	// Named: the name of the machine's Node is known, although the machine may not exist yet. This event is optional. It
	// helps schedulers that do not read plans to reserve the node for its pods before it registers.
	Named EventType = "Named"
	// Launched: the machine exists. Its Node may not be registered yet.
	Launched EventType = "Launched"
	// LaunchFailed: the machine does not exist and will not be launched.
	LaunchFailed EventType = "LaunchFailed"
	// Interrupted: the provider will end the machine soon, without a call of Terminate. This event is optional. The machine
	// is replaced immediately. It is drained once its pods have another place, at the latest before the notice period ends.
	Interrupted EventType = "Interrupted"
	// Terminated: the machine no longer exists.
	Terminated EventType = "Terminated"
	// Released: the machine still exists, but somebody else manages it now. It is not listed any more, and may be listed again later. This
	// event is optional.
	Released EventType = "Released"
	// InventoryChanged: something has changed without an event for a single machine, such as offerings, stock, or a lost machine.
	// Ref.Cluster may be empty. The autoscaler then reads the offerings again, and lists the machines of the cluster if one is named. It lists
	// the machines periodically anyway.
	InventoryChanged EventType = "InventoryChanged"
)

// Event is a change of a machine. Events may be lost, repeated, late, and out of order; the result of List is authoritative.
type Event struct {
	Type EventType
	Ref
	// ProviderID is the future spec.providerID of the Node, and NodeName its name, if they are known.
	ProviderID, NodeName string
	// Message is why a launch has failed. Only administrators see it, like the errors of calls.
	Message string
	// Offering is set in the event Launched if the machine is one of the request's alternatives, and Domain if it is in one of its other domains.
	Offering, Domain string
	// Quota may be set in the event LaunchFailed if the cause is a quota on cores, such as that of a region. Launches then pause in all
	// domains, for the offerings that share the quota and have at least as many cores.
	Quota *Quota
	// Draining may be set in the event Interrupted: the provider drains the node itself, and decides how long protected pods stay. The
	// autoscaler then launches machines for the other pods, and evicts none.
	Draining bool
}

// Quota is a limit of the provider that several offerings share.
type Quota struct {
	// Requirements select the offerings. Without any, all share it. Prepaid offerings never do.
	Requirements []capacity.Requirement
	// RefusedFor is set if the provider refuses these offerings at any size, as for a missing permission. Launches pause for at least so long.
	RefusedFor time.Duration
}

// Instance is a machine that exists or is being launched.
type Instance struct {
	// Request has the offering and the domain that were launched, if the provider has chosen others than planned.
	Request
	// Launched is false while the machine is being launched.
	Launched bool
	// ProviderID and NodeName as in Event.
	ProviderID, NodeName string
	// Interrupted and Draining as in the event.
	Interrupted, Draining bool
	// Outdated is why the machine has to be replaced, as text for users; empty if it does not. It is treated like another Template. Tenants can
	// read it, like all text for users. So the autoscaler only logs the text of a provider that it calls over gRPC, and shows a fixed one.
	Outdated string
	// HasGracePeriod: protected pods and gangs do not keep the outdated machine. Terminate drains it, and ends protected pods after a period that
	// the user has chosen.
	HasGracePeriod bool
	// NoRepair is why the machine must not be terminated for a Node that is not Ready, as text for users; empty if it may.
	NoRepair string
	// Foreign: the provider has no record of launching the machine, so it may belong to somebody else. The autoscaler manages it only if it has
	// requested the machine itself, or if the cluster has its Node.
	Foreign bool
	// TerminateError is why the last attempt to terminate the machine has failed. Only administrators see it.
	TerminateError string
}

// Offering is a kind of machine that the provider can launch.
type Offering struct {
	// Here, Domain.Available is the total stock of a domain, including the machines in use.
	capacity.Offering
	// InstanceType is the value of the label node.kubernetes.io/instance-type.
	InstanceType string
	// Availability is a hint how reliable the stock is: High, Medium, Low or None.
	Availability string
	// Template is the version of the machines' template, such as their image. Machines with another version are replaced, a
	// few at a time. Empty: unknown.
	Template string
	// Templates has the templates of clusters that use a different one, by cluster ID.
	Templates map[string]string
	// Clusters are the IDs of the clusters that may use the offering. Without any, all may.
	Clusters []string
	// OnRequest are resources in Allocatable that a node is expected to have only if a pod that is planned there requests them. Otherwise they
	// are left out of Request.Allocatable.
	OnRequest []corev1.ResourceName
	// AlsoUnrequested are those of OnRequest that a node gets without a request, too, if nodes get them at all. Plans count on them until the
	// node is Ready.
	AlsoUnrequested []corev1.ResourceName
	// NodeGroup has the rules for the machines of this offering and others; nil if there are none. Its offerings share the pointer.
	NodeGroup *NodeGroup
	// LaunchedBy names another autoscaler that launches the offering, as text for users, such as "Karpenter's NodePool gpu". Such an offering
	// is never launched. While it has stock, pending pods that fit on it are left to the other autoscaler, so that they do not get two nodes.
	// So are pods on a machine that the provider drains.
	LaunchedBy string
	// Launching: the autoscaler in LaunchedBy is starting a node, or has just done so. Pending pods are left to it for up to 15 minutes
	// then, and otherwise for one minute.
	Launching bool
	// StockUnknown: only a launch shows whether there are machines, as on a cloud. The stock of a domain is then a limit.
	StockUnknown bool
	// Prepaid: the stock is paid for and set aside for this customer, as by a capacity reservation. It is used before other offerings of its
	// weight, and counts as free of charge. A machine that is terminated can be launched again.
	Prepaid bool
	// KeepIdleFor is how long a machine without pods stays, unless another cluster wants it. If it is nil, a prepaid machine without a
	// NodeGroup stays without a limit.
	KeepIdleFor *time.Duration
	// EndsAt is when the provider ends the offering's machines; zero: never. In the last 30 minutes none is launched, and they are outdated.
	// In the last 10 they are interrupted.
	EndsAt time.Time
	// Devices are those that DRA drivers publish for one node. Without any, the autoscaler learns them from the nodes of each cluster.
	Devices []configv1alpha1.DevicePool
}

// TemplateFor returns the template of a cluster's machines.
func (o *Offering) TemplateFor(cluster string) string {
	return cmp.Or(o.Templates[cluster], o.Template)
}

// ErrUnknownCluster is returned, possibly wrapped, by Launch, Terminate and List for a cluster that the provider is not configured for.
var ErrUnknownCluster = errors.New("the provider is not configured for the cluster")

// Interface is a provider. Its methods are safe for concurrent use and return quickly: they accept work, and report the
// result with events. An error means that the call was not accepted and has to be repeated later. If a machine cannot be
// launched, this is not an error but the event LaunchFailed.
type Interface interface {
	// Run processes the accepted work until ctx ends, and calls sink for each event; sink returns quickly. Run is called
	// once, and nothing happens before.
	Run(ctx context.Context, sink func(Event)) error

	// Launch launches machines of one offering in one domain of a cluster. It is idempotent: a second request with the same
	// ID has no effect except that the event may be repeated. This also holds during and after the launch, and after a
	// restart of the provider. For a terminated machine it does nothing, or sends LaunchFailed or Terminated. A call has all
	// machines of a group; if one cannot be launched, LaunchFailed is sent for each of them. A member that runs already may get Launched
	// before all of these events, and is then listed as Outdated: the autoscaler drains it.
	//
	// When the machine's Node registers, it must have the labels and taints of the request, and the label fleet.lucy.sh/provisioned
	// (v1alpha1.LabelProvisioned) with any value: the cluster's manager may label and drain only nodes with this label. With the machine's
	// ID as its value it also identifies the Node; requests over gRPC have it so. A kubelet does not start with most labels of kubernetes.io,
	// such as roles: set these after the registration.
	Launch(ctx context.Context, requests ...Request) error

	// Terminate ends a machine in any state. It is idempotent. A Terminated event follows even if the machine does not
	// exist. The caller has drained the node, unless that is not Ready or has never registered. The pods of DaemonSets still run, and
	// get SIGTERM only if the machine is shut down. If the Node remains, the cluster's manager deletes it.
	Terminate(ctx context.Context, ref Ref) error

	// List returns the machines of a cluster, including those that are being launched. It includes a machine from its
	// Launched event until the machine no longer exists, and excludes it after its Terminated event.
	List(ctx context.Context, cluster string) ([]Instance, error)

	// Offerings returns the current offerings. It is called often, so it must not send network requests.
	Offerings(ctx context.Context) ([]Offering, error)
}

// ClusterForgetter is an optional interface of a provider that counts the stock by its own records of machines.
type ClusterForgetter interface {
	// ForgetCluster is called when a cluster has left the fleet. The provider stops counting its machines against the stock, and ends none of
	// them. It is idempotent, and succeeds for an unknown cluster.
	ForgetCluster(ctx context.Context, cluster string) error
}

// OfferingsFileReader is an optional interface of a provider that reads its offerings from a file.
type OfferingsFileReader interface {
	// OfferingsFileError returns why the changed file is ignored, or nil if it is valid. It must not send network requests.
	OfferingsFileError() error
}

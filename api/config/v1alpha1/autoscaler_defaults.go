package v1alpha1

import (
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

var _ Configuration = &AutoscalerConfiguration{}

// Kind implements Configuration.
func (*AutoscalerConfiguration) Kind() string { return "AutoscalerConfiguration" }

// Default implements Configuration.
func (c *AutoscalerConfiguration) Default() {
	setDefault(&c.ListenAddress, ":9443")
	setDefault(&c.HealthProbeBindAddress, ":8081")
	setDefault(&c.MetricsBindAddress, ":8080")
	if !c.TLS.Insecure {
		setDefault(&c.TLS.TrustDomain, DefaultTrustDomain)
	}
	setDefault(&c.State, "file:///var/lib/drover")
	setDefault(&c.Sharding.WatchGroup, "drover-autoscaler")
	setDuration(&c.Sharding.LeaveTimeout, defaultLeaveTimeout)
	setDefault(&c.Standby.Lease, "drover-autoscaler")
	setDuration(&c.Standby.LeaseDuration, 15*time.Second)
	setDuration(&c.Standby.RenewDeadline, 10*time.Second)
	setDuration(&c.Standby.RetryPeriod, 2*time.Second)
	if k := c.Provider.KWOK; k != nil {
		setDuration(&k.LaunchLatency, 0)
		setDuration(&k.RegisterLatency, 0)
	}
	if k := c.Provider.Karpenter; k != nil {
		k.setDefaults()
	}
	if a := c.Provider.ClusterAPI; a != nil {
		for i := range a.Clusters {
			setDefault(&a.Clusters[i].Name, a.Clusters[i].ID)
		}
	}
	setDuration(&c.Feed.Debounce, 100*time.Millisecond)
	setDuration(&c.Feed.Period, 10*time.Second)
	c.Policy.Default()
}

// Default sets the fields that are empty.
func (p *PolicyConfig) Default() {
	setDuration(&p.ConsolidationDelay, 30*time.Second)
	setDefault(&p.MaxReclaimsPerMinute, 100)
	if !slices.ContainsFunc(p.Limits, func(l Limit) bool { return l.LaunchesPerMinute > 0 && l.Cluster == "" && l.Offering == "" }) {
		p.Limits = append(p.Limits, Limit{LaunchesPerMinute: 1000})
	}
	setPointer(&p.PreferenceShare, 0.05)
	setDuration(&p.CollapseHold, time.Minute)
	setDefault(&p.CollapseFraction, 0.5)
	setDuration(&p.RegistrationDeadline, 10*time.Minute)
	setDuration(&p.SettleTime, 30*time.Second)
	setDuration(&p.SilentAfter, 5*time.Minute)
	setDuration(&p.PassDebounce, 100*time.Millisecond)
	setDuration(&p.LaunchBackoffBase, 5*time.Second)
	setDuration(&p.LaunchBackoffMax, 5*time.Minute)
	setDuration(&p.FailedRetention, 5*time.Minute)
	setDuration(&p.KeptBackoff, time.Minute)
	setDuration(&p.SurveyPeriod, 30*time.Second)
	setPointer(&p.Replacement.MaxNodes, intstr.FromString("10%"))
	setDuration(&p.Replacement.ExpireAfter, 0)
	setDuration(&p.Replacement.UnreadyAfter, 10*time.Minute)
	unquoteNumber(p.Replacement.MaxNodes)
	for i := range p.DisruptionBudgets {
		unquoteNumber(&p.DisruptionBudgets[i].Nodes)
	}
}

// unquoteNumber allows "1" for 1, as in the budgets of Karpenter's NodePools.
func unquoteNumber(nodes *intstr.IntOrString) {
	if parsed := intstr.Parse(nodes.StrVal); nodes.Type == intstr.String && parsed.Type == intstr.Int {
		*nodes = parsed
	}
}

// Validate implements Configuration.
func (c *AutoscalerConfiguration) Validate() field.ErrorList {
	return slices.Concat(
		hostPort(field.NewPath("listenAddress"), c.ListenAddress),
		c.TLS.validate(field.NewPath("tls")),
		bindAddress(field.NewPath("healthProbeBindAddress"), c.HealthProbeBindAddress),
		bindAddress(field.NewPath("metricsBindAddress"), c.MetricsBindAddress),
		validateProfiling(c.EnableProfiling, c.MetricsBindAddress),
		c.validateState(field.NewPath("state")),
		c.validatePreviousState(field.NewPath("previousState")),
		c.validateStandby(field.NewPath("standby")),
		c.Sharding.validate(field.NewPath("sharding")),
		c.Provider.validate(field.NewPath("provider")),
		c.Policy.Validate(field.NewPath("policy")),
		c.validateDryRun(),
		c.Tracing.validate(),
		validateDispatchers(field.NewPath("dispatchers"), c.Dispatchers),
		atLeast(field.NewPath("feed", "debounce"), c.Feed.Debounce, 0),
		positive(field.NewPath("feed", "period"), c.Feed.Period))
}

func (c *AutoscalerConfiguration) validateDryRun() field.ErrorList {
	if k := c.Provider.Karpenter; c.Policy.DryRun && k != nil && k.NodePools != nil {
		return field.ErrorList{field.Invalid(field.NewPath("policy", "dryRun"), true,
			"must be false where provider.karpenter.nodePools is set: nobody would launch nodes in the NodePools that are taken over")}
	}
	return nil
}

func validateDispatchers(path *field.Path, rights []DispatcherRight) (errs field.ErrorList) {
	for i, r := range rights {
		errs = slices.Concat(errs,
			checkRequired(path.Index(i).Child("name"), r.Name, "the name in the dispatcher's certificate", validation.IsDNS1123Subdomain),
			checkEach(path.Index(i).Child("clusters"), r.Clusters, validation.IsDNS1123Subdomain))
	}
	return errs
}

func (c *AutoscalerConfiguration) validateState(path *field.Path) field.ErrorList {
	u, errs := parseState(path, c.State)
	switch {
	case len(errs) > 0 || (u.Scheme != "file" && u.Scheme != "mem"):
		return errs
	case c.Sharding.Enabled:
		return field.ErrorList{field.Invalid(path, c.State,
			"must be object storage that all replicas use, such as s3://bucket, where sharding.enabled is true")}
	case c.Standby.Enabled:
		return field.ErrorList{field.Invalid(path, c.State,
			"must be a state that all replicas use, such as kubernetes://fleet-system/autoscaler, where standby.enabled is true")}
	}
	return nil
}

func (c *AutoscalerConfiguration) validatePreviousState(path *field.Path) field.ErrorList {
	if c.PreviousState == "" {
		return nil
	}
	_, errs := parseState(path, c.PreviousState)
	if c.PreviousState == c.State {
		errs = append(errs, field.Invalid(path, c.PreviousState, "must differ from state"))
	}
	if c.Sharding.Enabled || c.Standby.Enabled {
		errs = append(errs, field.Invalid(path, c.PreviousState,
			"must be empty where sharding.enabled or standby.enabled is true: first move the state with a single replica"))
	}
	return errs
}

func parseState(path *field.Path, state string) (*url.URL, field.ErrorList) {
	u, err := url.Parse(state)
	switch {
	case err != nil:
		return nil, field.ErrorList{field.Invalid(path, state, "must be a gocloud.dev/blob URL: "+err.Error())}
	case u.Scheme == "" || (u.Scheme == "file" && !filepath.IsAbs(u.Path)):
		return nil, field.ErrorList{field.Invalid(path, state, "must be a gocloud.dev/blob URL such as file:///var/lib/drover")}
	}
	return u, nil
}

func (c *AutoscalerConfiguration) validateStandby(path *field.Path) field.ErrorList {
	s := &c.Standby
	if !s.Enabled {
		return nil
	}
	times := LeaderElectionConfig{LeaseDuration: s.LeaseDuration, RenewDeadline: s.RenewDeadline, RetryPeriod: s.RetryPeriod}
	errs := slices.Concat(
		times.validate(path),
		check(path.Child("lease"), s.Lease, validation.IsDNS1123Subdomain),
		replicaAddress(path.Child("address"), s.Address))
	if d := s.LeaseDuration; d != nil && d.Duration%time.Second != 0 {
		errs = append(errs, field.Invalid(path.Child("leaseDuration"), d.Duration.String(), "must be whole seconds, as in a Lease"))
	}
	if c.Sharding.Enabled {
		errs = append(errs, field.Invalid(path.Child("enabled"), true, "must be false where sharding.enabled is true: shards take over from each other"))
	}
	return errs
}

func (s *AutoscalerSharding) validate(path *field.Path) field.ErrorList {
	if !s.Enabled {
		return nil
	}
	return slices.Concat(
		atLeast(path.Child("leaveTimeout"), s.LeaveTimeout, time.Second),
		check(path.Child("watchGroup"), s.WatchGroup, validation.IsDNS1123Label),
		replicaAddress(path.Child("address"), s.Address))
}

func replicaAddress(path *field.Path, address string) field.ErrorList {
	if address != "" && (strings.HasPrefix(address, ":") || len(hostPort(path, address)) > 0) {
		return field.ErrorList{field.Invalid(path, address, "must be host:port, where other replicas reach this one")}
	}
	return nil
}

func (p *ProviderConfig) validate(path *field.Path) (errs field.ErrorList) {
	var set []string
	if p.KWOK != nil {
		set = append(set, "kwok")
		errs = append(errs, p.KWOK.validate(path.Child("kwok"))...)
	}
	if p.Karpenter != nil {
		set = append(set, "karpenter")
		errs = append(errs, p.Karpenter.validate(path.Child("karpenter"))...)
	}
	if p.ClusterAPI != nil {
		set = append(set, "clusterapi")
		errs = append(errs, p.ClusterAPI.validate(path.Child("clusterapi"))...)
	}
	if p.GRPC != nil {
		set = append(set, "grpc")
		errs = append(errs, p.GRPC.validate(path.Child("grpc"))...)
	}
	if p.None != nil {
		set = append(set, "none")
	}
	if len(set) != 1 {
		errs = append(errs, field.Invalid(path, strings.Join(set, ", "),
			"exactly one has to be set: provider.kwok, provider.karpenter, provider.clusterapi, provider.grpc or provider.none"))
	}
	return errs
}

func (a *ClusterAPIProvider) validate(path *field.Path) field.ErrorList {
	ids := make([]string, len(a.Clusters))
	for i, cluster := range a.Clusters {
		ids[i] = cluster.ID
	}
	errs := validateClusters(path, a.OfferingsFile, ids)
	for i, cluster := range a.Clusters {
		errs = append(errs, required(path.Child("clusters").Index(i).Child("namespace"), cluster.Namespace, "the namespace of the Cluster object")...)
	}
	return errs
}

// validateClusters validates the fields that all providers for several clusters have.
func validateClusters(path *field.Path, offeringsFile string, ids []string) field.ErrorList {
	errs := required(path.Child("offeringsFile"), offeringsFile, "a YAML file of kind OfferingList")
	if len(ids) == 0 {
		errs = append(errs, field.Required(path.Child("clusters"), "at least one cluster"))
	}
	for i, id := range ids {
		errs = append(errs, uniqueCluster(path.Child("clusters").Index(i).Child("id"), id, ids[:i])...)
	}
	return errs
}

func uniqueCluster(path *field.Path, id string, others []string) field.ErrorList {
	if id != "" && slices.Contains(others, id) {
		return field.ErrorList{field.Duplicate(path, id)}
	}
	return required(path, id, "the cluster's id in the fleet")
}

func (g *GRPCProvider) validate(path *field.Path) field.ErrorList {
	return append(g.TLS.validate(path.Child("tls")),
		required(path.Child("address"), g.Address, "a gRPC target, for example provider.fleet-system.svc:9444")...)
}

func (k *KWOKProvider) validate(path *field.Path) field.ErrorList {
	ids := make([]string, len(k.Clusters))
	for i, cluster := range k.Clusters {
		ids[i] = cluster.ID
	}
	faults := path.Child("faults")
	return slices.Concat(
		validateClusters(path, k.OfferingsFile, ids),
		atLeast(path.Child("launchLatency"), k.LaunchLatency, 0),
		atLeast(path.Child("registerLatency"), k.RegisterLatency, 0),
		notNegative(path, map[string]float64{"latencyJitter": k.LatencyJitter}),
		fraction(faults.Child("loseMachine"), k.Faults.LoseMachine),
		fraction(faults.Child("failLaunch"), k.Faults.FailLaunch),
		fraction(faults.Child("dropEvent"), k.Faults.DropEvent),
		fraction(faults.Child("duplicateEvent"), k.Faults.DuplicateEvent),
		fraction(faults.Child("reorderEvent"), k.Faults.ReorderEvent))
}

// Validate returns the errors of the policy at path.
func (p *PolicyConfig) Validate(path *field.Path) (errs field.ErrorList) {
	for _, d := range []struct {
		name  string
		value *metav1.Duration
	}{
		{name: "consolidationDelay", value: p.ConsolidationDelay}, {name: "collapseHold", value: p.CollapseHold}, {name: "settleTime", value: p.SettleTime},
		{name: "passDebounce", value: p.PassDebounce}, {name: "failedRetention", value: p.FailedRetention}, {name: "keptBackoff", value: p.KeptBackoff},
		{name: "replacement.expireAfter", value: p.Replacement.ExpireAfter},
	} {
		errs = append(errs, atLeast(path.Child(d.name), d.value, 0)...)
	}
	for _, d := range []struct {
		name  string
		value *metav1.Duration
	}{
		{name: "registrationDeadline", value: p.RegistrationDeadline},
		{name: "silentAfter", value: p.SilentAfter},
		{name: "surveyPeriod", value: p.SurveyPeriod},
		{name: "launchBackoffBase", value: p.LaunchBackoffBase},
		{name: "launchBackoffMax", value: p.LaunchBackoffMax},
		{name: "replacement.unreadyAfter", value: p.Replacement.UnreadyAfter},
	} {
		errs = append(errs, positive(path.Child(d.name), d.value)...)
	}
	errs = append(errs, notBelow(path.Child("launchBackoffMax"), p.LaunchBackoffMax, "launchBackoffBase", p.LaunchBackoffBase)...)
	if n := p.Replacement.MaxNodes; n != nil {
		errs = append(errs, validateNodes(path.Child("replacement", "maxNodes"), n)...)
	}
	if p.MaxReclaimsPerMinute < 0 {
		errs = append(errs, field.Invalid(path.Child("maxReclaimsPerMinute"), p.MaxReclaimsPerMinute,
			"must be positive; disableReclaim turns the removal of nodes off"))
	}
	for i, b := range p.DisruptionBudgets {
		errs = append(errs, b.validate(path.Child("disruptionBudgets").Index(i))...)
	}
	for i, l := range p.Limits {
		errs = append(errs, l.validate(path.Child("limits").Index(i))...)
	}
	var clusters []string
	for i, s := range p.Shares {
		at := path.Child("shares").Index(i)
		errs = append(errs, uniqueCluster(at.Child("cluster"), s.Cluster, clusters)...)
		errs = append(errs, notNegative(at, map[string]float64{"weight": s.Weight, "guaranteed": float64(s.Guaranteed)})...)
		if s.MaxPriority != nil && *s.MaxPriority < lowestMaxPriority {
			errs = append(errs, field.Invalid(at.Child("maxPriority"), *s.MaxPriority, "must be at least -1000000000"))
		}
		clusters = append(clusters, s.Cluster)
	}
	if p.NodeCostPerHour != nil {
		errs = append(errs, notNegative(path, map[string]float64{"nodeCostPerHour": *p.NodeCostPerHour})...)
	}
	if p.EvictionPrice != nil {
		errs = append(errs, notNegative(path, map[string]float64{"evictionPrice": *p.EvictionPrice})...)
	}
	if p.PreferenceShare != nil {
		errs = append(errs, fraction(path.Child("preferenceShare"), *p.PreferenceShare)...)
	}
	return append(errs, fraction(path.Child("collapseFraction"), p.CollapseFraction)...)
}

func validateNodes(path *field.Path, nodes *intstr.IntOrString) field.ErrorList {
	if n, err := intstr.GetScaledValueFromIntOrPercent(nodes, 100, true); err != nil || n < 0 {
		return field.ErrorList{field.Invalid(path, nodes.String(), "must be a number or a percentage, and not negative")}
	}
	return nil
}

func (b *DisruptionBudget) validate(path *field.Path) field.ErrorList {
	errs := validateNodes(path.Child("nodes"), &b.Nodes)
	if _, err := cron.ParseStandard(b.Schedule); b.Schedule != "" && err != nil {
		errs = append(errs, field.Invalid(path.Child("schedule"), b.Schedule, err.Error()))
	}
	if (b.Schedule != "") != (b.Duration != nil) {
		errs = append(errs, field.Required(path.Child("duration"), "set both schedule and duration, or neither"))
	}
	return append(errs, positive(path.Child("duration"), b.Duration)...)
}

func (l *Limit) validate(path *field.Path) field.ErrorList {
	if l.Machines == 0 && l.Cores == 0 && l.CostPerHour == 0 && l.LaunchesPerMinute == 0 {
		return field.ErrorList{field.Required(path, "machines, cores, costPerHour or launchesPerMinute")}
	}
	return notNegative(path, map[string]float64{"machines": float64(l.Machines), "cores": float64(l.Cores), "costPerHour": l.CostPerHour,
		"launchesPerMinute": float64(l.LaunchesPerMinute)})
}

// lowestMaxPriority keeps pods above headroom and empty machines, which have the lowest priorities.
const lowestMaxPriority = -1_000_000_000

# The changes since the release that the gate lets pass. Each is written exactly as the gate prints it: see CONTRIBUTING.md.

# Breaks, one in each line, by the heading of their entry in CHANGELOG.md.
breaks:
  "Import only the public Go packages": |
    Go: api/autoscaling/v1beta1: package removed
    Go: autoscaler/provider/clusterapi: package removed
    Go: autoscaler/provider/fake: package removed
    Go: autoscaler/provider/karpenter: package removed
    Go: autoscaler/provider/kwok: package removed
    Go: autoscaler/provider/objects/objectstest: package removed
    Go: autoscaler/provider/objects: package removed
    Go: autoscaler/replicas: package removed
    Go: autoscaler/simulate: package removed
    Go: autoscaler: package removed
    Go: bench/comparison: package removed
    Go: capacity.Affinity: removed
    Go: capacity.AnnotationDoNotDisrupt: removed
    Go: capacity.AnnotationNoScaleDown: removed
    Go: capacity.AnnotationRequiredTopology: removed
    Go: capacity.AnnotationSafeToEvict: removed
    Go: capacity.AntiAffinity: removed
    Go: capacity.AntiAffinityOf: removed
    Go: capacity.ClaimOf: removed
    Go: capacity.Classify: removed
    Go: capacity.CompareBools: removed
    Go: capacity.Daemon: removed
    Go: capacity.DaemonOf: removed
    Go: capacity.Decision: removed
    Go: capacity.DemandMode: removed
    Go: capacity.DemandRequestsOnly: removed
    Go: capacity.DemandTotal: removed
    Go: capacity.DeviceClaims: removed
    Go: capacity.DoNotDrainReason: removed
    Go: capacity.DoNotEvictReason: removed
    Go: capacity.Exclusion: removed
    Go: capacity.Facts: removed
    Go: capacity.FieldError: removed
    Go: capacity.FirstUntolerated: removed
    Go: capacity.GangMember: removed
    Go: capacity.Group: removed
    Go: capacity.IsDaemonPod: removed
    Go: capacity.IsManaged: removed
    Go: capacity.IsMirrorPod: removed
    Go: capacity.IsReady: removed
    Go: capacity.IsTerminal: removed
    Go: capacity.KnownEffect: removed
    Go: capacity.LabelPodGroup: removed
    Go: capacity.MaxDaemonsSize: removed
    Go: capacity.MaxHeadroom: removed
    Go: capacity.MaxNeedSize: removed
    Go: capacity.MaxNeedsSize: removed
    Go: capacity.MaxQuotas: removed
    Go: capacity.Membership: removed
    Go: capacity.Need: removed
    Go: capacity.NewRollup: removed
    Go: capacity.NodeWithoutRoom: removed
    Go: capacity.NodesLeftKey: removed
    Go: capacity.PendingDaemon: removed
    Go: capacity.PodDemand: removed
    Go: capacity.PodSummary: removed
    Go: capacity.PodTerm: removed
    Go: capacity.PortAddress: removed
    Go: capacity.PortSet: removed
    Go: capacity.Profile: removed
    Go: capacity.ProfileOf: removed
    Go: capacity.ProfileOfPod: removed
    Go: capacity.ProfileOfRequest: removed
    Go: capacity.ProtectedUntil: removed
    Go: capacity.Quota: removed
    Go: capacity.QuotaOf: removed
    Go: capacity.ReasonClaimPending: removed
    Go: capacity.ReasonEnded: removed
    Go: capacity.ReasonGated: removed
    Go: capacity.ReasonGroupWaiting: removed
    Go: capacity.ReasonNewNodeHelps: removed
    Go: capacity.ReasonNoMatchingPods: removed
    Go: capacity.ReasonNoOffering: removed
    Go: capacity.ReasonNoOfferingHasDevices: removed
    Go: capacity.ReasonNoOfferingHasTopology: removed
    Go: capacity.ReasonNoOfferingLargeEnough: removed
    Go: capacity.ReasonNoOfferingMatches: removed
    Go: capacity.ReasonNoOfferingTolerated: removed
    Go: capacity.ReasonNoRoomForDaemon: removed
    Go: capacity.ReasonNodeFeaturesMissing: removed
    Go: capacity.ReasonNodeNameSet: removed
    Go: capacity.ReasonNodesExcluded: removed
    Go: capacity.ReasonOverQuota: removed
    Go: capacity.ReasonPodInvalid: removed
    Go: capacity.ReasonResizing: removed
    Go: capacity.ReasonResourceClaimInUse: removed
    Go: capacity.ReasonResourceClaimInvalid: removed
    Go: capacity.ReasonResourceClaimMissing: removed
    Go: capacity.ReasonResourceClaimUnclear: removed
    Go: capacity.ReasonTerminating: removed
    Go: capacity.ReasonTiedToNode: removed
    Go: capacity.ReasonTiedToPods: removed
    Go: capacity.ReasonVolumeClaimMissing: removed
    Go: capacity.ReasonVolumeClaimTerminating: removed
    Go: capacity.ReasonVolumeClaimUnbound: removed
    Go: capacity.ReasonVolumeInUse: removed
    Go: capacity.ReasonVolumeMissing: removed
    Go: capacity.Rejection: removed
    Go: capacity.RejectionsOfMessage: removed
    Go: capacity.RequestsOf: removed
    Go: capacity.Rollup: removed
    Go: capacity.SelectsItself: removed
    Go: capacity.Snapshot: removed
    Go: capacity.Spread: removed
    Go: capacity.StaticFit: removed
    Go: capacity.StaticNode: removed
    Go: capacity.Survey: removed
    Go: capacity.Template: removed
    Go: capacity.TemplateOf: removed
    Go: capacity.TermsOf: removed
    Go: capacity.Tolerates: removed
    Go: capacity.Volume: removed
    Go: capacity.VolumeBound: removed
    Go: capacity.VolumeDelayed: removed
    Go: capacity.VolumeLost: removed
    Go: capacity.VolumeNoClaim: removed
    Go: capacity.VolumeProvisioning: removed
    Go: capacity.VolumeState: removed
    Go: capacity.VolumeTerminating: removed
    Go: capacity.VolumeUnbound: removed
    Go: capacity/fit: package removed
    Go: capacity/plan: package removed
    Go: capacity/wire: package removed
    Go: controllers/backstop: package removed
    Go: controllers/membership: package removed
    Go: controllers/rollup: package removed
    Go: controllers/watchgroup: package removed
    Go: demand/podgroups: package removed
    Go: demand/read: package removed
    Go: demand: package removed
    Go: kueue/admission.Metrics: removed
    Go: kueue/admission.NewMetrics: removed
    Go: kueue/admission.Pass: removed
    Go: kueue/admission.ReasonAlreadyRunning: removed
    Go: kueue/admission.ReasonCapacityPromised: removed
    Go: kueue/admission.ReasonCapacityShort: removed
    Go: kueue/admission.ReasonHintsStale: removed
    Go: kueue/admission.ReasonHintsStaleOpen: removed
    Go: kueue/admission.ReasonNoOffering: removed
    Go: kueue/admission.ReasonNodesReady: removed
    Go: kueue/admission.ReasonNotAtomic: removed
    Go: kueue/admission.ReasonNotConcerned: removed
    Go: kueue/admission.ReasonPodTooLarge: removed
    Go: kueue/admission.ReasonProvisioning: removed
    Go: kueue/admission.ReasonTooManyPods: removed
    Go: kueue/dispatcher: package removed
    Go: kueue/quota: package removed
    Go: plugins/capacityrequest.JudgeOf: removed
    Go: plugins/capacityrequest.RejectionsOf: removed
    Go: sharding/history: package removed
    Go: sharding/wire: package removed
    Go: sharding: package removed
    Go: tracing/provider: package removed
    Go: tracing: package removed
    Go: transport.Authorize: removed
    Go: transport.AuthorizeAutoscaler: removed
    Go: transport.AutoscalerURI: removed
    Go: transport.ClusterFromContext: removed
    Go: transport.ClusterURI: removed
    Go: transport.DispatcherFromContext: removed
    Go: transport.DispatcherHeader: removed
    Go: transport.DispatcherURI: removed
    Go: transport.LimitCalls: removed
    Go: transport.MaxCalls: removed
    Go: transport.MaxConnections: removed
    Go: transport.ReplicaCredentials: removed
    Go: transport.StreamServerInterceptor: removed
    Go: transport.UnaryServerInterceptor: removed
    Go: transport/watches: package removed
  "Replace the deprecated Go names": |
    Go: (*playground.Playground).HasKueue: removed
    Go: (*playground.Playground).LogDir: removed
    Go: (*playground.Playground).SetOfferings: removed
    Go: api/config/v1alpha1.CapacityRequestArgsKind: removed
    Go: api/config/v1alpha1.CoordinatorConfigurationKind: removed
    Go: api/config/v1alpha1.DefaultAcknowledgeConcurrency: removed
    Go: api/config/v1alpha1.DefaultAuditPeriod: removed
    Go: api/config/v1alpha1.DefaultAutoscalerBackoffBase: removed
    Go: api/config/v1alpha1.DefaultAutoscalerBackoffMax: removed
    Go: api/config/v1alpha1.DefaultBackfillBurst: removed
    Go: api/config/v1alpha1.DefaultBackfillQPS: removed
    Go: api/config/v1alpha1.DefaultBackstopBurst: removed
    Go: api/config/v1alpha1.DefaultBackstopQPS: removed
    Go: api/config/v1alpha1.DefaultBookingTTL: removed
    Go: api/config/v1alpha1.DefaultCapacityNamespace: removed
    Go: api/config/v1alpha1.DefaultLeaseDuration: removed
    Go: api/config/v1alpha1.DefaultLeaveTimeout: removed
    Go: api/config/v1alpha1.DefaultLoadFactor: removed
    Go: api/config/v1alpha1.DefaultManagerMetricsAddress: removed
    Go: api/config/v1alpha1.DefaultManagerNamespace: removed
    Go: api/config/v1alpha1.DefaultManagerProbeAddress: removed
    Go: api/config/v1alpha1.DefaultManagerWatchGroup: removed
    Go: api/config/v1alpha1.DefaultMaxConcurrentDrains: removed
    Go: api/config/v1alpha1.DefaultMinLoad: removed
    Go: api/config/v1alpha1.DefaultObjectsVirtualNodes: removed
    Go: api/config/v1alpha1.DefaultProvisionTimeout: removed
    Go: api/config/v1alpha1.DefaultReclaimRetryPeriod: removed
    Go: api/config/v1alpha1.DefaultReclaimSettleTime: removed
    Go: api/config/v1alpha1.DefaultRenewDeadline: removed
    Go: api/config/v1alpha1.DefaultRetryPeriod: removed
    Go: api/config/v1alpha1.DefaultRewritePeriod: removed
    Go: api/config/v1alpha1.DefaultRollUpDebounce: removed
    Go: api/config/v1alpha1.DefaultRollUpPeriod: removed
    Go: api/config/v1alpha1.DefaultRollUpTimeout: removed
    Go: api/config/v1alpha1.DefaultWebhookAddress: removed
    Go: api/config/v1alpha1.DefaultWebhookCert: removed
    Go: api/config/v1alpha1.DefaultWebhookKey: removed
    Go: api/config/v1alpha1.DefaultWriterBurst: removed
    Go: api/config/v1alpha1.DefaultWriterQPS: removed
    Go: api/config/v1alpha1.DefaultWriterShutdownGracePeriod: removed
    Go: api/config/v1alpha1.ManagerConfigurationKind: removed
    Go: api/config/v1alpha1.ParseTaint: removed
    Go: api/config/v1alpha1.VNAffinityArgsKind: removed
    Go: autoscaler/provider/providertest.Faults.DoubleEvents: removed
    Go: autoscaler/provider/providertest.Faults.DropEvents: removed
    Go: capacity.HostPortsOf: removed
    Go: capacity.MachineActive: removed
    Go: capacity.MachineInFlight: removed
    Go: capacity.MachineReclaiming: removed
    Go: capacity.MachineState: removed
    Go: capacity.NotYetRefusedByAll: removed
    Go: capacity.NotYetRefusedKey: removed
    Go: capacity.RefusedByAll: removed
    Go: capacity.VerdictInFlight: removed
    Go: capacity.VerdictMet: removed
    Go: capacity.VerdictShort: removed
    Go: capacity.VerdictState: removed
    Go: controllers/sharded.Refused: removed
    Go: controllers/sharded.RegisterMetrics: removed
    Go: controllers/sharded.Turn: removed
    Go: kueue/admission.Backoff: removed
    Go: kueue/admission.Decide: removed
    Go: kueue/admission.Decision: removed
    Go: kueue/admission.Hint: removed
    Go: kueue/admission.HintOf: removed
    Go: kueue/admission.Ledger: removed
    Go: kueue/admission.NewLedger: removed
    Go: kueue/admission.NodeShape: removed
    Go: kueue/admission.PodSet: removed
    Go: kueue/admission.Promise: removed
    Go: kueue/admission.Workload: removed
    Go: kueue/admission.World: removed
    Go: kueue/kueuetest: package removed
    Go: playground.Autoscaler: removed
    Go: playground.ClusterID: removed
    Go: playground.KueueHint: removed
    Go: playground.Manager: removed
    Go: playground.Packing: removed
    Go: playground.ScaleFromZero: removed
    Go: playground.Scheduler: removed
    Go: playground.Sharding: removed
    Go: playground.Stockout: removed
    Go: playground.Training: removed
    Go: playground.Withdrawal: removed
    Go: plugins/capacityrequest.New: removed
    Go: plugins/vnaffinity.AnnotationBoundBy: removed
    Go: plugins/vnaffinity.AnnotationBoundInNode: removed
    Go: plugins/vnaffinity.AnnotationReplica: removed
    Go: plugins/vnaffinity.ConditionReplica: removed
    Go: sharding.Resync.SliceOf: removed
    Go: test/scaledown: package removed
  "Pass options to admission.SetupWithManager and playground.Up": |
    Go: kueue/admission.SetupWithManager: changed from func(context.Context, sigs.k8s.io/controller-runtime/pkg/manager.Manager, string, *kueue/internal/booking.Claims) error to func(sigs.k8s.io/controller-runtime/pkg/manager.Manager, kueue/admission.Options) (*kueue/admission.Controller, error)
    Go: kueue/provisioning: package removed
    Go: playground.Up: changed from func(context.Context, *playground.Console, bool, string) error to func(context.Context, playground.Options) error
    Go: playground.UpWithOptions: removed
  "Stop using the recorder of the sample controller": |
    Go: examples/parentchild/recording: package removed
    flag: examples/parentchild controller --record: removed
    JSON output: examples/parentchild/recording.Line: removed, and no new type has all of its fields
  "Check the demand for an autoscaler of your own": |
    Go: api/config/v1alpha1.CapacityRequestArgs.Demand: changed from api/config/v1alpha1.DemandMode to string
    Go: api/config/v1alpha1.DemandMode: removed
    Go: api/config/v1alpha1.DemandRequestsOnly: removed
    Go: api/config/v1alpha1.DemandTotal: removed
    Go: api/config/v1alpha1.ManagerConfiguration.Demand: changed from api/config/v1alpha1.DemandMode to string
  "For simulated nodes, set `kwok.enabled`, and tolerate their taint": |
    chart: .Values.autoscaler.offerings: default changed from [{"allocatable":{"cpu":"32","memory":"128Gi"},"cost":2.44,"domains":[{"name":"zone-a","stock":100},{"name":"zone-b","stock":100},{"name":"zone-c","stock":100}],"instanceType":"m6i.8xlarge","name":"cpu-general","provisioningTime":"10s"},{"allocatable":{"cpu":"208","memory":"1872Gi","nvidia.com/gpu":"8"},"atomic":true,"cost":31.22,"domains":[{"name":"zone-a/rack-a1","stock":64},{"name":"zone-b/rack-b1","stock":64}],"instanceType":"a3-highgpu-8g","name":"gpu-h100","provisioningTime":"10s","taints":[{"effect":"NoSchedule","key":"nvidia.com/gpu","value":"present"}]}] to []
  "Correct the offerings that Helm refuses": |
    chart: .Values.autoscaler.offerings[].labels: additionalProperties changed from none to false
    chart: .Values.autoscaler.offerings[].labels: patternProperties changed from none to {"^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$":{"$ref":"#/$defs/labelValue"}}
    chart: .Values.karpenter.nodePools.instanceTypes[].labels: additionalProperties changed from none to false
    chart: .Values.karpenter.nodePools.instanceTypes[].labels: patternProperties changed from none to {"^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$":{"$ref":"#/$defs/labelValue"}}
    chart: .Values.autoscaler.offerings[].allocatable: type changed from none to "object"
    chart: .Values.autoscaler.offerings[].clusters[]: type changed from none to "string"
    chart: .Values.autoscaler.offerings[].cost: minimum changed from none to 0
    chart: .Values.autoscaler.offerings[].devices[]: type changed from none to "object"
    chart: .Values.autoscaler.offerings[].domains: is now required
    chart: .Values.autoscaler.offerings[].domains: type changed from none to "array"
    chart: .Values.autoscaler.offerings[].instanceType: pattern changed from none to "^([A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?)?$"
    chart: .Values.autoscaler.offerings[].name: maxLength changed from none to 63
    chart: .Values.autoscaler.offerings[].name: pattern changed from none to "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"
    chart: .Values.autoscaler.offerings[].provisioningTime: pattern changed from none to "^[^-]"
    chart: .Values.autoscaler.offerings[].resources: type changed from none to "object"
    chart: .Values.autoscaler.offerings[].taints[]: type changed from none to ["object","string"]
    chart: .Values.autoscaler.offerings[]: else changed from none to {"required":["allocatable"]}
    chart: .Values.autoscaler.offerings[]: if changed from none to {"required":["resources"]}
    chart: .Values.karpenter.nodePools.instanceTypes[].allocatable: type changed from none to "object"
    chart: .Values.karpenter.nodePools.instanceTypes[].clusters[]: type changed from none to "string"
    chart: .Values.karpenter.nodePools.instanceTypes[].cost: minimum changed from none to 0
    chart: .Values.karpenter.nodePools.instanceTypes[].devices[]: type changed from none to "object"
    chart: .Values.karpenter.nodePools.instanceTypes[].domains: is now required
    chart: .Values.karpenter.nodePools.instanceTypes[].domains: type changed from none to "array"
    chart: .Values.karpenter.nodePools.instanceTypes[].instanceType: pattern changed from none to "^([A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?)?$"
    chart: .Values.karpenter.nodePools.instanceTypes[].name: maxLength changed from none to 63
    chart: .Values.karpenter.nodePools.instanceTypes[].name: pattern changed from none to "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"
    chart: .Values.karpenter.nodePools.instanceTypes[].provisioningTime: pattern changed from none to "^[^-]"
    chart: .Values.karpenter.nodePools.instanceTypes[].resources: type changed from none to "object"
    chart: .Values.karpenter.nodePools.instanceTypes[].taints[]: type changed from none to ["object","string"]
    chart: .Values.karpenter.nodePools.instanceTypes[]: else changed from none to {"required":["allocatable"]}
    chart: .Values.karpenter.nodePools.instanceTypes[]: if changed from none to {"required":["resources"]}
  "Upgrade with `--reset-then-reuse-values`, and remove five values": |
    chart: .Values.autoscaler.standby: default changed from "Auto" to true
    chart: .Values.autoscaler.storage: removed
    chart: .Values.autoscaler.volumeClaim: removed
    chart: .Values.crds.keep: removed
    chart: .Values.demand: removed
  "Drop `CompleteReads` from sharded controllers": |
    Go: controllers/sharded.Options.CompleteReads: removed
    Go: controllers/sharded.Options.UnownedReads: removed
    Go: controllers/sharded.ReadLive: removed
    Go: controllers/sharded.RefuseRead: removed
    Go: controllers/sharded.UnownedReads: removed
  "Remove `image.tag` from your values": |
    chart: .Values.image.tag: default changed from "latest" to ""
    chart: .Values.image.tag: pattern changed from "^[A-Za-z0-9_][-.A-Za-z0-9_]{0,127}$" to "^([A-Za-z0-9_][-.A-Za-z0-9_]{0,127})?$"
  "Expect an uninstall to be refused, and to keep the CRDs": |
    flag: cmd/autoscaler give-back --uninstall: removed
    flag: cmd/coordinator uninstall: subcommand removed
  "Remove `onStale` from your CapacityCheckConfigs": |
    Go: api/fleet/v1alpha1.CapacityCheckConfigSpec.OnStale: removed
    Go: api/fleet/v1alpha1.StaleFailClosed: removed
    Go: api/fleet/v1alpha1.StaleFailOpen: removed
    Go: api/fleet/v1alpha1.StalePolicy: removed
    CRD: capacitycheckconfigs.fleet.lucy.sh/v1alpha1 .spec.onStale: removed
  "Allow `ApplyDelta` in a proxy": |
    Go: api/rpc/fleet/v1alpha1.RollUpChangesClient.ApplyDelta: added to an interface that users implement

# Changes of a rule or default that no user can notice, each with the fields change and why.
harmless:
  - change: 'flag: cmd/autoscaler state restore --max-size: default changed from 256Mi to "256Mi"'
    why: The flag takes the same quantities. Only the help now shows the default in quotes.

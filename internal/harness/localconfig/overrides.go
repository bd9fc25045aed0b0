package localconfig

const loopback = "127.0.0.1"

// programKind selects rows of the table.
type programKind string

const (
	scheduler programKind = "KubeSchedulerConfiguration" // drover-scheduler and kube-scheduler
	manager   programKind = "ManagerConfiguration"
)

// local has the values that differ from process to process.
type local struct {
	kubeconfig              string
	metricsPort, probesPort int
	autoscaler              Connection
	// webhookCertDir is empty for a scheduler without the webhook for bindings.
	webhookCertDir string
}

// override is a setting that a local process cannot take from the chart.
type override struct {
	program programKind
	setting string // a flag, or the path of a field in the configuration
	value   any
	reason  string
	// webhook is true for a flag that only drover-scheduler has, for its webhook.
	webhook bool
}

// overrides is the table of all that local processes need instead of the chart's defaults. It has only addresses, credentials and times.
// A setting that changes where a pod runs, or whether it gets a node, belongs in the chart.
func overrides(l local) []override {
	const (
		noToken     = "a process has no token of a ServiceAccount"
		noSecret    = "no kubelet mounts the Secret with the certificate"
		sharedPorts = "all processes share the ports of this machine, and only this machine may connect"
		noRestart   = "a process ends if it is too slow to renew its Lease, as on a busy machine, and no kubelet restarts it"
		reconnect   = "the autoscaler starts together with the manager, and stories restart it: the manager has to connect again within seconds"
	)
	tls := l.autoscaler.TLS
	return []override{
		// Addresses.
		{program: scheduler, setting: "--bind-address", value: loopback, reason: sharedPorts},
		{program: scheduler, setting: "--secure-port", value: l.metricsPort, reason: sharedPorts},
		{program: manager, setting: "metricsBindAddress", value: address(l.metricsPort), reason: sharedPorts},
		{program: manager, setting: "healthProbeBindAddress", value: address(l.probesPort), reason: sharedPorts},
		{program: manager, setting: "autoscaler.address", value: l.autoscaler.Address, reason: "the cluster has no DNS, and its Services lead nowhere"},
		{program: scheduler, webhook: true, setting: "--binding-webhook-bind-address", value: address(0), reason: sharedPorts},
		{program: scheduler, webhook: true, setting: "--binding-webhook-service", value: "", reason: "the cluster's Services lead nowhere"},

		// Credentials.
		{program: scheduler, setting: "clientConnection.kubeconfig", value: l.kubeconfig, reason: noToken},
		{program: scheduler, setting: "--authentication-kubeconfig", value: l.kubeconfig, reason: noToken},
		{program: scheduler, setting: "--authorization-kubeconfig", value: l.kubeconfig, reason: noToken},
		{program: scheduler, webhook: true, setting: "--binding-webhook-cert-dir", value: l.webhookCertDir, reason: noSecret},
		{program: manager, setting: "--kubeconfig", value: l.kubeconfig, reason: noToken},
		{program: manager, setting: "autoscaler.tls.caFile", value: tls.CAFile, reason: noSecret},
		{program: manager, setting: "autoscaler.tls.certFile", value: tls.CertFile, reason: noSecret},
		{program: manager, setting: "autoscaler.tls.keyFile", value: tls.KeyFile, reason: noSecret},
		{program: manager, setting: "clusterID", value: l.autoscaler.ClusterID, reason: "several clusters share an autoscaler, each with its own certificate"},
		{program: manager, setting: "metricsInsecure", value: true, reason: "stories read the size of the roll-up from the metrics, without a token"},

		// Times.
		{program: scheduler, setting: "leaderElection.leaderElect", value: false, reason: noRestart},
		{program: manager, setting: "leaderElection.leaderElect", value: false, reason: noRestart},
		{program: manager, setting: "autoscaler.backoffBase", value: "200ms", reason: reconnect},
		{program: manager, setting: "autoscaler.backoffMax", value: "2s", reason: reconnect},
		{program: manager, setting: "rollUp.period", value: "1s", reason: "the autoscaler reclaims nodes after seconds, so it needs a roll-up more often"},
		{program: manager, setting: "backstop.delay", value: "2s", reason: "stories and tests take seconds, and the plugin needs much less than this"},
	}
}

// Reason returns why local processes override a flag or a field. It is empty if they must have the chart's value.
// kind is the kind of the program's configuration.
func Reason(kind, setting string) string {
	for _, o := range overrides(local{}) {
		if o.program == programKind(kind) && o.setting == setting {
			return o.reason
		}
	}
	return ""
}

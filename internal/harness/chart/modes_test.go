package chart

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

const (
	fileMode     = "karpenter.enabled=true," + oneOffering + ","
	nodePoolMode = "karpenter.enabled=true,karpenter.nodePools.enabled=true,"
	oldest       = "--kube-version=v1.34.1-eks-113cf36"
)

// texts returns the objects as JSON, by kind and name. For a ConfigMap it returns its file in one line. The programs have to accept the files.
func texts(t *testing.T, objects []*unstructured.Unstructured) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, u := range objects {
		text, err := u.MarshalJSON()
		files, _, _ := unstructured.NestedStringMap(u.Object, "data")
		for name, content := range files {
			text = []byte(strings.Join(strings.Fields(content), " "))
			switch name {
			case "autoscaler.yaml":
				err = configv1alpha1.Decode([]byte(content), &configv1alpha1.AutoscalerConfiguration{})
			case "offerings.yaml":
				err = configv1alpha1.Decode([]byte(content), &configv1alpha1.OfferingList{})
			case "manager.yaml":
				err = configv1alpha1.Decode([]byte(content), &configv1alpha1.ManagerConfiguration{})
			}
		}
		if err != nil {
			t.Fatalf("%s: %v", u.GetName(), err)
		}
		out[u.GetKind()+" "+strings.TrimPrefix(u.GetName(), "drover-")] = string(text)
	}
	return out
}

func TestObjectsFollowTheModeAndTheVersion(t *testing.T) {
	const (
		autoscalerConfig = "ConfigMap autoscaler-config"
		managerConfig    = "ConfigMap manager-config"
		offerings        = "ConfigMap autoscaler-offerings"
		autoscaler       = "Deployment autoscaler"
		scheduler        = "Deployment scheduler"
		bindingWebhook   = "ValidatingWebhookConfiguration scheduler"
		fence            = "MutatingAdmissionPolicy karpenter-fence"
		identity         = "NetworkPolicy autoscaler-identity"
		offNodePools     = `{"key":"karpenter.sh/nodepool","operator":"DoesNotExist"}`
		exists           = "apiVersion"
		slicesRole       = "ClusterRole autoscaler-devices"
		withDevices      = oneOffering + ",autoscaler.offerings[0].devices[0].driver=gpu.nvidia.com,autoscaler.offerings[0].devices[0].devices[0].name=gpu"
		taint            = "- effect: NoSchedule key: drover.sh/simulated"
		nodesRole        = "ClusterRole autoscaler"
		member           = "autoscaler.enabled=false,manager.config.autoscaler.address=fleet:9443"
	)
	type byObject = map[string]string
	for name, c := range map[string]struct {
		values, flags string
		has, lacks    byObject
	}{
		"the defaults": {
			has:   byObject{autoscalerConfig: "provider: none: offeringsFile", offerings: "offerings: []", autoscaler: `"replicas":2`},
			lacks: byObject{nodesRole: exists, autoscaler: "persistentVolumeClaim"}},
		"the webhook for bindings": {values: "manager.enabled=false,autoscaler.enabled=false,alerts.enabled=true",
			has: byObject{"PrometheusRule drover": "BindingWebhook", scheduler: `"optional":true,"secretName":"drover-scheduler-tls"`, "Deployment certificates": exists,
				"Service scheduler": "drover.sh/leader", "NetworkPolicy scheduler": `"port":"webhook"`, bindingWebhook: exists},
			// Only the scheduler registers it, and never again after Helm has deleted the object.
			lacks: byObject{bindingWebhook: "webhooks", "ClusterRole scheduler-webhook": "create"}},
		"the webhook for bindings with cert-manager": {values: "certificates.issuer=CertManager,namespace=n",
			has: byObject{"Certificate scheduler": "drover-scheduler.n.svc", scheduler: "--binding-webhook-service=n/drover-scheduler"}},
		"the webhook for bindings in the host's network": {values: "pod.hostNetwork=true",
			has:   byObject{scheduler: "--binding-webhook-bind-address=:10280", "Service scheduler": `"port":10280`},
			lacks: byObject{scheduler: "10250"}},
		"certificates in a member of a fleet": {values: member,
			has:   byObject{"Role certificates": `["drover-ca","drover-scheduler-tls"]`, "Deployment certificates": `"--servers=drover-scheduler"`},
			lacks: byObject{"Role certificates": "manager", "Deployment certificates": "--cluster"}},
		"certificates in a member with the coordinator": {values: member + ",coordinator.enabled=true",
			has: byObject{"Role certificates": `["drover-ca","drover-coordinator-tls","drover-scheduler-tls"]`,
				"Deployment certificates": `"--servers=drover-coordinator,drover-scheduler"`}},
		"a member with cert-manager": {values: member + ",certificates.issuer=CertManager", flags: "-a cert-manager.io/v1",
			has:   byObject{"Certificate scheduler": `"kind":"Issuer","name":"drover-scheduler"`, "Issuer scheduler": "selfSigned"},
			lacks: byObject{"Certificate manager": exists, "Certificate ca": exists, "Issuer ca": exists}},
		"a member that lacks cert-manager": {values: member + ",certificates.issuer=CertManager", has: byObject{scheduler: exists},
			lacks: byObject{"Certificate scheduler": exists, "Issuer scheduler": exists, "Issuer ca": exists, "Deployment certificates": exists}},
		"no webhook for bindings": {values: "manager.enabled=false,autoscaler.enabled=false,scheduler.bindingWebhook=false,alerts.enabled=true",
			has:   byObject{scheduler: exists, "PrometheusRule drover": "DroverRequestsQueued"},
			lacks: byObject{"PrometheusRule drover": "BindingWebhook", scheduler: "webhook", bindingWebhook: exists, "Deployment certificates": exists}},
		"no webhook without the scheduler": {flags: oldest, lacks: byObject{bindingWebhook: exists, "Role scheduler-webhook": exists}},
		"the coordinator": {values: "coordinator.enabled=true", has: byObject{"ConfigMap coordinator-config": "register: true",
			"ClusterRole coordinator-webhook": exists, "ValidatingAdmissionPolicyBinding coordinator-webhook": exists},
			// Helm would refuse to upgrade an installation in which an administrator has applied it.
			lacks: byObject{"MutatingWebhookConfiguration watchgroup": exists}},
		"a webhook that the administrator registers": {values: "coordinator.enabled=true,coordinator.config.webhook.register=false",
			has: byObject{"ConfigMap coordinator-config": "register: false"}, lacks: byObject{"ClusterRole coordinator-webhook": exists}},
		"a coordinator without a webhook": {values: "coordinator.enabled=true,coordinator.config.webhook.enabled=false",
			lacks: byObject{"ClusterRole coordinator-webhook": exists}},
		"offerings without a provider": {values: oneOffering, has: byObject{autoscalerConfig: "provider: none:", offerings: "name: a"},
			lacks: byObject{offerings: taint}},
		"simulated nodes": {values: "kwok.enabled=true",
			has: byObject{autoscalerConfig: "provider: kwok:", offerings: "name: cpu-general provisioningTime: 10s taints: " + taint, nodesRole: exists}},
		"simulated nodes of the user": {values: "kwok.enabled=true," + oneOffering, has: byObject{offerings: "name: a taints: " + taint},
			lacks: byObject{offerings: "cpu-general"}},
		"simulated nodes in the earlier form": {values: "kwok.enabled=true",
			flags: `--set-json autoscaler.offerings=[{"name":"a","resources":{"cpu":1},"domains":[{"zone":"a"}]}]`,
			has:   byObject{offerings: "taints: - drover.sh/simulated=true:NoSchedule"}},
		"NodePools": {values: nodePoolMode,
			has: byObject{managerConfig: "backstop: schedulerNames: []", offerings: "offerings: []", "Role give-back": "impersonate",
				autoscaler: offNodePools, scheduler: offNodePools, "Deployment manager": offNodePools, "Deployment certificates": offNodePools},
			// By default, nominations lists kube-scheduler, whose pods the back-stop then serves without a delay.
			lacks: byObject{fence: exists, identity: exists, autoscalerConfig: "offeringsFile", managerConfig: "nominations"}},
		"NodePools of another Karpenter": {
			values: nodePoolMode + "karpenter.nodePools.names={a,b},karpenter.nodePools.namespace=k,karpenter.nodePools.vmMemoryOverheadPercent=0.05",
			has: byObject{autoscalerConfig: "names: - a - b namespace: k pricePeriod: 15s reservedENIs: 0 vmMemoryOverheadPercent: 0.05",
				"Role autoscaler-karpenter": `"namespace":"k"`, "NetworkPolicy autoscaler-karpenter": `"kubernetes.io/metadata.name":"k"`}},
		"further clusters": {values: nodePoolMode + "karpenter.nodePools.names={a},karpenter.clusters[0].id=east,karpenter.clusters[0].nodePools.namespace=k",
			has: byObject{autoscaler: `"secretName":"drover-clusters"`, autoscalerConfig: "clusters: - id: east kubeconfig: /etc/drover-clusters/east " +
				"metricsService: karpenter nodePools: fallback: after: 60s namespace: fleet-system namespace: k pricePeriod"},
			lacks: byObject{"Role autoscaler-karpenter": "proxy", "ClusterRole autoscaler-fleet": exists}},
		"an autoscaler elsewhere": {values: nodePoolMode + "clusterID=east,autoscaler.enabled=false,manager.config.autoscaler.address=fleet:9443",
			has:   byObject{"ClusterRole autoscaler-fleet": `["east"]`, "Role autoscaler-karpenter": "karpenter:http-metrics", "Role give-back": exists},
			lacks: byObject{autoscaler: exists, "Service autoscaler": exists, "Role autoscaler-state": exists}},
		"NodePools in another cloud": {values: nodePoolMode + strings.ReplaceAll(oneOffering, "autoscaler.offerings", "karpenter.nodePools.instanceTypes"),
			has: byObject{autoscalerConfig: "offeringsFile", offerings: "offerings: - allocatable: cpu: 4"}},
		"NodePools beside Auto Mode": {values: nodePoolMode, flags: "-a eks.amazonaws.com/v1/NodeClass -a karpenter.k8s.aws/v1",
			has: byObject{autoscalerConfig: "nodePools"}},
		"NodePools and the user's affinity": {values: nodePoolMode, flags: `--set-json pod.affinity={"nodeAffinity":{}}`,
			lacks: byObject{autoscaler: offNodePools}},
		"NodePools on 1.34": {values: nodePoolMode + "alerts.enabled=true,serviceMonitor.enabled=true", flags: oldest,
			has:   byObject{managerConfig: "backstop: schedulerNames: []"},
			lacks: byObject{scheduler: exists, "ServiceMonitor scheduler": exists, "PrometheusRule drover": `"name":"drover-scheduler"`}},
		"an offerings file": {values: fileMode,
			has:   byObject{fence: exists, offerings: "name: a"},
			lacks: byObject{offerings: taint, autoscalerConfig: "terminationGracePeriod", "ClusterRole autoscaler-nodepools": exists, "Role give-back": exists}},
		"an offerings file and startup taints": {
			values: fileMode + "karpenter.startupTaints[0].key=cni,karpenter.startupTaints[0].effect=NoExecute,karpenter.terminationGracePeriod=48h",
			has:    byObject{autoscalerConfig: "startupTaints: - effect: NoExecute key: cni terminationGracePeriod: 48h"}},
		"an offerings file on 1.34": {values: fileMode + "karpenter.fence=false", flags: oldest,
			has: byObject{managerConfig: "schedulerNames: - default-scheduler"}, lacks: byObject{fence: exists}},
		"kwok with devices":      {values: "kwok.enabled=true," + withDevices, has: byObject{slicesRole: "resourceslices", "ClusterRoleBinding autoscaler-devices": exists}},
		"Karpenter with devices": {values: fileMode + withDevices, lacks: byObject{slicesRole: exists}},
		"gRPC with devices": {values: withDevices, lacks: byObject{slicesRole: exists},
			flags: `--set-json autoscaler.config.provider={"kwok":null,"grpc":{"address":"p:1","tls":{"caFile":"a","certFile":"b","keyFile":"c"}}}`},
		"1.35": {flags: "--kube-version=1.35.8",
			has:   byObject{managerConfig: "schedulerNames: - default-scheduler", "Deployment manager": "drover.sh/serves-kube-scheduler"},
			lacks: byObject{scheduler: exists}},
		"1.35 with a newer scheduler": {values: "scheduler.allowVersionSkew=true", flags: "--kube-version=1.35.8",
			has: byObject{managerConfig: "schedulerNames: - drover-scheduler", scheduler: exists}},
		"S3": {values: `autoscaler.config.state=s3://b,autoscaler.serviceAccount.annotations.eks\.amazonaws\.com/role-arn=role/cluster-1,clusterID=east`,
			has: byObject{"ServiceAccount autoscaler": `"eks.amazonaws.com/role-arn":"role/cluster-1"`, autoscaler: "drover.sh/identity",
				identity: `{"ports":[{"port":80,"protocol":"TCP"}],"to":[{"ipBlock":{"cidr":"169.254.170.23/32"}}]}`},
			lacks: byObject{identity: "169.254.169.254", "ServiceAccount manager": "role-arn"}},
		"a standby": {values: "namespace=n",
			has:   byObject{autoscaler: `"replicas":2`, autoscalerConfig: "standby: enabled: true state: kubernetes://n/autoscaler"},
			lacks: byObject{autoscaler: `"name":"state"`}},
		"a standby with a bucket": {values: "autoscaler.config.state=s3://b",
			has: byObject{autoscalerConfig: "standby: enabled: true state: s3://b"}, lacks: byObject{"Role autoscaler-state": exists}},
		"a standby that is stopped": {values: "autoscaler.replicas=0", has: byObject{autoscaler: `"replicas":0`}},
		"no standby": {values: "autoscaler.standby=false",
			has: byObject{autoscaler: `"strategy":{"type":"Recreate"}`, autoscalerConfig: "standby: enabled: false state: kubernetes://fleet-system/autoscaler"}},
		"shards": {values: Combinations["sharded-autoscaler"],
			has:   byObject{"StatefulSet autoscaler": `"podManagementPolicy":"Parallel","replicas":3`, autoscalerConfig: "standby: enabled: false"},
			lacks: byObject{autoscaler: exists, "StatefulSet autoscaler": "initContainers"}},
		"a state that leaves a bucket": {values: "autoscaler.standby=false,autoscaler.config.state=kubernetes://fleet-system/a,autoscaler.config.previousState=s3://b",
			has: byObject{identity: exists, "Role autoscaler-state": exists}},
		"GCS": {values: "autoscaler.config.state=gs://b", has: byObject{identity: "169.254.169.252/32"}},
		"Azure": {values: "autoscaler.config.state=azblob://b", flags: `--set-string autoscaler.podLabels.azure\.workload\.identity/use=true`,
			has: byObject{autoscaler: `"azure.workload.identity/use":"true"`}, lacks: byObject{identity: exists}},
	} {
		t.Run(name, func(t *testing.T) {
			objects, err := Render(t.Context(), c.values, strings.Fields(c.flags)...)
			if err != nil {
				t.Fatal(err)
			}
			got := texts(t, objects)
			for want, parts := range map[bool]byObject{true: c.has, false: c.lacks} {
				for object, part := range parts {
					if strings.Contains(got[object], part) != want {
						t.Errorf("%s contains %s: %v, want %v\n%s", object, part, !want, want, got[object])
					}
				}
			}
		})
	}
}

func TestWhatCannotWorkIsRefused(t *testing.T) {
	const backstop = "manager.config.backstop"
	for _, c := range []struct{ values, flags, want string }{
		{nodePoolMode, "--kube-version=1.33.5", "Kubernetes v1.33.5: Drover needs 1.34"},
		{"vnaffinity.enabled=true", oldest, "vnaffinity.enabled: must be false before Kubernetes 1.36"},
		{Combinations["scheduler-only"], oldest, "manager.enabled: must be true before Kubernetes 1.36"},
		{backstop + ".schedulerNames={drover-scheduler}", oldest, "must be enabled for default-scheduler"},
		{"kwok.enabled=true", oldest + " -a karpenter.sh/v1", "would get nodes from both autoscalers"},
		{fileMode, oldest, "karpenter.fence: needs MutatingAdmissionPolicy"},
		{fileMode, "--kube-version=1.35.0", "karpenter.fence: needs MutatingAdmissionPolicy"},
		{fileMode + backstop + ".schedulerNames={drover-scheduler,default-scheduler}", "", "[drover-scheduler default-scheduler]: must be [drover-scheduler]"},
		{fileMode, "--set-json " + backstop + ".schedulerNames=[]", "[]: must be [drover-scheduler]"},
		{fileMode + "scheduler.enabled=false", "", "scheduler.enabled: must be true where karpenter.fence"},
		{fileMode + `autoscaler.offerings[0].name=a,autoscaler.offerings[0].labels.karpenter\.sh/nodepool=b`, "", "autoscaler.offerings[0].labels: a must not"},
		{fileMode + "karpenter.nodeClass.group=eks.amazonaws.com", "", "EKS Auto Mode"},
		{fileMode + "karpenter.nodePools.names={a}", "", "karpenter.nodePools.names: [a]: has no effect"},
		{fileMode + "autoscaler.config.provider.karpenter.nodePools.namespace=k", "", "would lack the rights"},
		{fileMode + "karpenter.terminationGracePeriod=2d", "", "at '/karpenter/terminationGracePeriod': '2d'"},
		{"karpenter.nodePools.enabled=true", "", "karpenter.enabled: must be true where"},
		{nodePoolMode, "-a eks.amazonaws.com/v1/NodeClass", "EKS Auto Mode"},
		{nodePoolMode + "autoscaler.config.policy.dryRun=true", "", "autoscaler.config.policy.dryRun: must be false"},
		{nodePoolMode + "manager.enabled=false", "", "manager.enabled: must be true"},
		{nodePoolMode + backstop + ".enabled=false", "", backstop + ".enabled: must be true"},
		{nodePoolMode + backstop + ".namespaces={a}", "", backstop + ".namespaces: [a]: must be empty"},
		{nodePoolMode + backstop + ".schedulerNames={a}", "", backstop + ".schedulerNames: [a]: must be empty or contain default-scheduler"},
		{nodePoolMode + "karpenter.terminationGracePeriod=1h", "", "set it in the NodePools"},
		{nodePoolMode + "karpenter.nodePools.vmMemoryOverheadPercent=7.5", "", "at '/karpenter/nodePools/vmMemoryOverheadPercent'"},
		{"autoscaler.config.state=kubernetes://other/a", "", "autoscaler.config.state: kubernetes://other/a: must begin with"},
		{"autoscaler.config.previousState=/var/lib", "", "autoscaler.config.previousState: /var/lib: must begin with"},
		{"autoscaler.standby=yes", "", "at '/autoscaler/standby'"},
		{"autoscaler.config.standby.enabled=true", "", "set autoscaler.standby"},
		{"autoscaler.config.state=file:///var/lib/drover", "", "set autoscaler.config.previousState to its URL"},
		{"autoscaler.config.previousState=s3://b", "", "autoscaler.config.previousState: s3://b: must be empty with a standby"},
		{"karpenter.enabled=true", "", "autoscaler.offerings: required"},
		{"clusterapi.enabled=true", "", "autoscaler.offerings: required"},
		{fileMode + "kwok.enabled=true", "", "kwok.enabled: must be false with karpenter.enabled"},
		{"autoscaler.config.provider.kwok.launchLatency=1s", "", "set kwok.enabled=true"},
		{"kwok.enabled=true,autoscaler.config.provider.grpc.address=p:1", "", "the providers grpc and kwok: must be one"},
		{"autoscaler.config.state=gcs://b", "", "autoscaler.config.state: gcs://b: must begin with"},
	} {
		if _, err := Render(t.Context(), c.values, strings.Fields(c.flags)...); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %s: got error %v, want one with %q", c.values, c.flags, err, c.want)
		}
	}
}

func TestNotesSayWhatToDoNext(t *testing.T) {
	noCluster := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(noCluster, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for values, want := range map[string]string{
		"":                                     "Drover writes CapacityRequests, and launches nothing.\nNext, choose a provider",
		oneOffering:                            "Drover writes CapacityRequests and plans nodes for them, and launches nothing",
		"certificates.issuer=None":             "Create the Secret drover-scheduler-tls",
		"kwok.enabled=true":                    "with schedulerName: drover-scheduler",
		forLabelled:                            "New pods go to drover-scheduler, in namespaces with the label drover.sh/scheduler=true",
		fileMode:                               "Restart the workloads",
		fileMode + "karpenter.fence=false":     "WARNING: karpenter.fence is false",
		nodePoolMode:                           "kubectl label nodepool NAME fleet.lucy.sh/managed=true",
		nodePoolMode + "autoscaler.replicas=0": "WARNING: autoscaler.replicas is 0",
	} {
		out, err := Helm(t.Context(), "install", "drover", Dir, "--dry-run=client", "--kubeconfig", noCluster, "--set", values)
		if _, notes, _ := strings.Cut(out, "\nNOTES:"); err != nil || !strings.Contains(notes, want) {
			t.Errorf("%s: the notes lack %q (%v):%s", values, want, err, notes)
		}
	}
}

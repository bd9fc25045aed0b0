package nodes

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/harness/process"
)

// TestKubeletsFromZero is the story of docs/own-machines.md.
func TestKubeletsFromZero(t *testing.T) {
	useCluster(t)
	say("The cluster has no workers. Install Drover, and start a provider whose machines are containers.")
	install(t)
	p := startProvider(t, "kind", "offerings.yaml")

	fromZero(t)
	do(t, "kubectl apply -f "+testdata+"client.yaml")
	await(t, "condition=Ready", "pod/client")
	expectNoFailedRequest(t)
	before := time.Now()
	saving(t, p)
	took := time.Since(before)
	expectNoFailedRequest(t)
	expiry(t, p, max(2*time.Minute, 2*took).Round(time.Second)) // the next node must not expire during its start, also on a slow machine
	expectNoFailedRequest(t)
	read(t, "kubectl delete pod client --wait=false")
	crash(t, p)

	say("Without pods, the last machine is terminated.")
	do(t, "kubectl delete deployment/web deployment/model statefulset/db")
	eventually(t, "no machine is left", func() bool { return len(p.existing()) == 0 })
}

func fromZero(t *testing.T) {
	say("Two HTTP services and a job of Kueue get nodes. The only replica of model claims a GPU.")
	do(t, "kubectl apply -f "+testdata+"driver.yaml -f "+testdata+"services.yaml")
	eventually(t, "Kueue's webhook answers", func() bool {
		_, err := try("kubectl apply --dry-run=server -f " + testdata + "job.yaml")
		return err == nil
	})
	do(t, "kubectl apply -f "+testdata+"job.yaml")
	await(t, "condition=Complete", "job/train")
	await(t, "jsonpath={.status.readyReplicas}=5", "deployment/web")
	await(t, "condition=Available", "deployment/model")
	showPods(t)
	if state := read(t, "kubectl get workloads.kueue.x-k8s.io -o jsonpath={.items[*].status.admissionChecks[*].state}"); state != "Ready" {
		t.Errorf("the admission check of the job is %q, want Ready", state)
	}
}

func showPods(t *testing.T) {
	t.Helper()
	show(t, "kubectl get pods -l app!=driver -o custom-columns=POD:metadata.name,PHASE:status.phase,NODE:spec.nodeName")
}

// waitOnly waits until one small machine is left, which is not old, and returns it.
func waitOnly(t *testing.T, p provider, old string) string {
	t.Helper()
	var left []string
	eventually(t, "one new small machine is left", func() bool {
		left = p.existing()
		return len(left) == 1 && strings.HasPrefix(left[0], "small-") && left[0] != old
	})
	return left[0]
}

func saving(t *testing.T, p provider) {
	say("A saving: with fewer replicas a small node is enough, and the pods move there.")
	do(t, "kubectl scale deployment/web --replicas=2")
	waitOnly(t, p, "")
	showPods(t)
}

func expiry(t *testing.T, p provider, after time.Duration) {
	say("An expiry: the node is replaced when it is %s old.", after)
	const upgrade = "helm upgrade drover manifests/chart --reuse-values --wait --set autoscaler.config.policy.replacement.expireAfter="
	old := waitOnly(t, p, "")
	launches := len(p.launches())
	do(t, upgrade+after.String())
	eventually(t, "the node has expired", func() bool { return !slices.Contains(p.existing(), old) })
	p.expectLaunches(t, launches+1)
	do(t, upgrade+"720h")
	node := waitOnly(t, p, old)
	showPods(t)
	driver := read(t, "kubectl get pods -o name -l app=driver --field-selector spec.nodeName="+node)
	if log := read(t, "kubectl logs "+driver); !strings.Contains(log, "prepared model-") {
		t.Errorf("the driver has prepared no claim of model: %q", log)
	}
}

func crash(t *testing.T, p provider) {
	say("A machine dies. Drover replaces it, and deletes its Node, so that the StatefulSet can create its pod again.")
	do(t, "kubectl apply -f "+testdata+"db.yaml")
	await(t, "jsonpath={.status.readyReplicas}=1", "statefulset/db")
	old := waitOnly(t, p, "")
	launches := len(p.launches())
	do(t, engine()+" kill "+old)
	await(t, "delete", "node/"+old)
	say("The Node is gone. Kubernetes deletes its pods within a minute.")
	node := waitOnly(t, p, old)
	eventually(t, "all pods are Ready on the new node", func() bool {
		ready := read(t, "kubectl get pods -l app!=driver -o jsonpath={.items[*].status.containerStatuses[*].ready} --field-selector spec.nodeName="+node)
		return strings.Count(ready, "true") == 4
	})
	showPods(t)
	p.expectLaunches(t, launches+1)
	await(t, "delete", "nodes -l fleet.lucy.sh/provisioned,fleet.lucy.sh/machine!="+node)
	show(t, "kubectl get nodes")
}

// expectNoFailedRequest waits for further answers of each service, so that the client has counted all earlier requests.
func expectNoFailedRequest(t *testing.T) {
	t.Helper()
	services := []string{"web", "model"}
	before, _ := requests(t)
	eventually(t, "the services answer", func() bool {
		answered, _ := requests(t)
		return !slices.ContainsFunc(services, func(s string) bool { return answered[s] == before[s] })
	})
	answered, failed := requests(t)
	for _, s := range services {
		fmt.Printf("%s: %d requests were answered, %d have failed\n", s, answered[s], failed[s])
		if failed[s] > 0 {
			t.Errorf("%d requests to %s have failed", failed[s], s)
		}
	}
}

// requests returns the client's last counts, by service.
func requests(t *testing.T) (answered, failed map[string]int) {
	t.Helper()
	answered = map[string]int{}
	failed = map[string]int{}
	for line := range strings.Lines(read(t, "kubectl logs client")) {
		var service string
		var good, bad int
		if _, err := fmt.Sscanf(line, "%s answered %d failed %d", &service, &good, &bad); err == nil {
			answered[service] = good
			failed[service] = bad
		} else {
			t.Log(line)
		}
	}
	return answered, failed
}

// A host is switched off and on three times. First its Node is deleted. Then it returns at once, after a drain and after a crash, which
// is usually before that.
func TestKubeletsOnHosts(t *testing.T) {
	const host = "drover-host"
	useCluster(t)
	install(t)
	t.Setenv("HOSTS", testdata+"hosts")
	t.Setenv("POWER", "examples/machines/hosts/power-container")
	t.Setenv("CLAIMS", t.TempDir())
	p := startProvider(t, "hosts", "host-offerings.yaml")

	say("The host joins the cluster once, and is switched off.")
	read(t, "env DROVER_ID="+host+" DROVER_CLUSTER=hosts DROVER_OFFERING=server DROVER_DOMAIN=local DROVER_TAINTS= DROVER_MILLICPU=1000 "+
		"DROVER_MEMORY=1073741824 DROVER_PODS=110 "+
		"DROVER_LABELS=fleet.lucy.sh/provisioned=host,node.kubernetes.io/instance-type=server,topology.kubernetes.io/zone=local examples/machines/kind/launch")
	await(t, "create", "node/"+host)
	await(t, "condition=Ready", "node/"+host)
	do(t, "examples/machines/hosts/power-container off "+host)
	do(t, "kubectl delete node "+host)
	do(t, "kubectl apply -f "+testdata+"db.yaml")

	// runs waits until the host is the machine of the nth launch, and has started the pod. It returns the UID of its Node.
	container := ""
	runs := func(n int) string {
		do(t, "kubectl scale statefulset/db --replicas=1")
		last := container
		eventually(t, "the pod runs in a new container", func() bool {
			container, _ = try("kubectl get pod db-0 -o jsonpath={.status.containerStatuses[?(@.ready==true)].containerID}")
			return container != "" && container != last
		})
		p.expectLaunches(t, n)
		await(t, `jsonpath={.metadata.labels.fleet\.lucy\.sh/machine}=`+slices.Max(p.existing()), "node/"+host)
		return read(t, "kubectl get -o jsonpath={.metadata.uid} node "+host)
	}
	switchOff := func() {
		do(t, "kubectl scale statefulset/db --replicas=0")
		eventually(t, "the machine has ended", func() bool { return len(p.existing()) == 0 })
		if power := read(t, "examples/machines/hosts/power-container status "+host); power != "off" {
			t.Errorf("the host is %s, want off", power)
		}
	}

	first := runs(1)
	say("It is off until its Node is deleted.")
	switchOff()
	await(t, "delete", "node/"+host)
	if runs(2) == first {
		t.Error("the host has its old Node")
	}
	say("It is needed again at once.")
	switchOff()
	fmt.Println("Its Node has the UID", runs(3))
	say("It loses its power.")
	do(t, engine()+" kill "+host)
	fmt.Println("Its Node has the UID", runs(4))
	say("It is not needed any more.")
	switchOff()
}

// The launch command fails after its kubelet has joined and runs a pod. The machine stays until the pod is gone.
func TestKubeletsOutlastAFailedLaunchCommand(t *testing.T) {
	useCluster(t)
	install(t)
	p := startProvider(t, "kind", "offerings.yaml", "--launch", testdata+"fails-late/launch")
	do(t, "kubectl apply -f "+testdata+"late.yaml")
	eventually(t, "the launch command has failed", func() bool { return len(p.machines("could not set a label")) > 0 })
	id := p.machines("could not set a label")[0]
	eventually(t, "the provider has decided about the machine", func() bool { return slices.Contains(p.machines("(?:Launched|/terminate)"), id) })
	if slices.Contains(p.machines("/terminate"), id) {
		t.Fatalf("the terminate command has run for %s, which runs a pod", id)
	}
	await(t, "condition=Ready", "node/"+id+" pod/late")
	p.expectLaunches(t, 1)

	say("Without the pod, the autoscaler ends the machine.")
	do(t, "kubectl delete pod late")
	eventually(t, "the machine has ended", func() bool { return slices.Contains(p.machines("Terminated"), id) })
	await(t, "delete", "node/"+id)
}

// The scripts for kind pass the conformance test, with the check of the Node. The provider is killed for each restart.
func TestKubeletsConform(t *testing.T) {
	useCluster(t)
	port, err := process.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	listen := fmt.Sprint("127.0.0.1:", port)
	kill := fmt.Sprintf("[ ! -f %spid ] || kill -9 $(cat %[1]spid)", dir)
	t.Cleanup(func() { read(t, "sh -c", kill) })
	restart := fmt.Sprintf("%s; bin/drover-provider-command %s --cluster conformance --tls.insecure --listen %s >> %sconformance.log 2>&1 & echo $! > %[4]spid",
		kill, providerFlags("kind", "offerings.yaml", "conformance-state"), listen, dir)
	out := do(t, dir+"conformance -tls.insecure -cluster conformance -offering batch -address "+listen, "-kubeconfig", os.Getenv("KUBECONFIG"), "-restart", restart)
	fmt.Println(out)
	if !strings.Contains(out, "--- PASS: Conformance/the_Node") {
		t.Error("the Node was not checked")
	}
}

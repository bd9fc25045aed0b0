package aws

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/harness/process"
)

// kubelet runs Drover's pods as processes, so that installations, upgrades, hooks and `kubectl delete pod` have their effects. It runs one
// replica of each program. kwok reports all of them as ready.
type kubelet struct {
	bench *bench
	dir   string
	// addresses maps program/port to an address on the loopback interface.
	addresses sync.Map
	running   map[string]container // by program
}

type container struct {
	*process.Process
	pod types.UID
}

func startKubelet(b *bench, dir string) *kubelet {
	bindToSystemNode(b)
	k := &kubelet{bench: b, dir: dir, running: map[string]container{}}
	var done sync.WaitGroup
	done.Go(func() {
		wait.UntilWithContext(b.t.Context(), func(ctx context.Context) {
			if err := k.sync(ctx); err != nil && ctx.Err() == nil {
				b.t.Error(err)
			}
		}, 2*pollPeriod)
	})
	b.t.Cleanup(done.Wait)
	return k
}

// bindToSystemNode binds Drover's pods when they are created. They then cause no launch, and the chart needs no toleration.
func bindToSystemNode(b *bench) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		json.NewDecoder(r.Body).Decode(&review)
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true, PatchType: new(admissionv1.PatchTypeJSONPatch),
			Patch: fmt.Appendf(nil, `[{"op": "add", "path": "/spec/nodeName", "value": %q}]`, systemNode)}
		json.NewEncoder(w).Encode(review)
	}))
	b.t.Cleanup(server.Close)
	b.create(&registrationv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: systemNode}, Webhooks: []registrationv1.MutatingWebhook{{
		Name: "bind.playground.drover.sh", SideEffects: new(registrationv1.SideEffectClassNone), AdmissionReviewVersions: []string{"v1"},
		ClientConfig:      registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})},
		NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: droverNamespace}},
		Rules: []registrationv1.RuleWithOperations{{Operations: []registrationv1.OperationType{registrationv1.Create},
			Rule: registrationv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods"}}}},
	}}})
}

func (k *kubelet) sync(ctx context.Context) error {
	var list corev1.PodList
	if err := k.bench.client.List(ctx, &list, client.InNamespace(droverNamespace), client.MatchingFields{"status.phase": string(corev1.PodRunning)}); err != nil {
		return err
	}
	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return p.DeletionTimestamp != nil })
	var errs []error
	for name, c := range k.running {
		if !c.Running() {
			k.bench.t.Logf("%s has ended, and is restarted:\n%s", name, process.Tail(c.LogFile(), 3))
		} else if slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.UID == c.pod }) {
			continue
		}
		errs = append(errs, c.Stop(10*time.Second))
		delete(k.running, name)
	}
	for _, pod := range pods {
		errs = append(errs, client.IgnoreNotFound(k.run(ctx, &pod))) // it waits for its Secrets
	}
	return errors.Join(errs...)
}

// run starts the program of a pod, unless it runs. For the pod of a Job, it waits until the program has ended.
func (k *kubelet) run(ctx context.Context, pod *corev1.Pod) error {
	if _, runs := k.running[programOf(pod)]; runs && !isJob(pod) {
		return nil
	}
	spec, err := k.prepare(ctx, pod)
	if err != nil {
		return err
	}
	if !isJob(pod) {
		p, err := k.bench.group.Start(spec)
		if err == nil {
			k.running[spec.Name] = container{p, pod.UID}
		}
		return err
	}
	cmd := exec.CommandContext(ctx, spec.Path, spec.Args...)
	cmd.Env = append(os.Environ(), spec.Env...)
	phase := corev1.PodSucceeded
	if out, err := cmd.CombinedOutput(); err != nil {
		k.bench.t.Errorf("pod %s: %v\n%s", pod.Name, err, out)
		phase = corev1.PodFailed
	}
	return k.bench.client.Status().Patch(ctx, pod, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"status": {"phase": %q, "conditions": null}}`, phase)))
}

func isJob(pod *corev1.Pod) bool { return pod.Spec.RestartPolicy != corev1.RestartPolicyAlways }

// address returns the address for a port of a program. It stays the same after a restart.
func (k *kubelet) address(program, port string) string {
	key := program + "/" + port
	address, ok := k.addresses.Load(key)
	if !ok {
		free, err := process.FreePort()
		if err != nil {
			k.bench.t.Error(err)
		}
		address, _ = k.addresses.LoadOrStore(key, fmt.Sprint("127.0.0.1:", free))
	}
	return address.(string)
}

// get returns a page from the port "probes" or "metrics" of a program.
func (k *kubelet) get(program, port, path string) (string, error) {
	return get("http://" + k.address(program, port) + path)
}

func get(url string) (string, error) {
	response, err := (&http.Client{Timeout: waitTimeout}).Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), errors.Join(err, unless(response.StatusCode == http.StatusOK, "%s: %s: %s", url, response.Status, body))
}

package aws

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

const noMetadata = "AWS_EC2_METADATA_DISABLED=true"

// programOf returns the name of a pod's image.
func programOf(pod *corev1.Pod) string {
	name, _, _ := strings.Cut(path.Base(pod.Spec.Containers[0].Image), ":")
	return name
}

// prepare writes the volumes of a pod, and returns its process. That has the pod's arguments, configuration and ServiceAccount. Only paths,
// addresses and leader election differ.
func (k *kubelet) prepare(ctx context.Context, pod *corev1.Pod) (spec process.Spec, err error) {
	spec = process.Spec{Name: programOf(pod), Env: []string{noMetadata, "POD_NAME=" + pod.Name, "POD_NAMESPACE=" + pod.Namespace, "POD_UID=" + string(pod.UID)}}
	if spec.Path, err = controlplane.Program(spec.Name); err != nil {
		return spec, err
	}
	paths, err := k.mount(ctx, pod)
	if err != nil {
		return spec, err
	}
	kubeconfig, err := k.bench.plane.KubeconfigForServiceAccount(ctx, pod.Namespace, pod.Spec.ServiceAccountName)
	if err != nil {
		return spec, err
	}
	flags, fields := k.overrides(pod, kubeconfig)
	for _, arg := range pod.Spec.Containers[0].Args {
		arg = paths.Replace(arg)
		if file, ok := strings.CutPrefix(arg, "--config="); ok {
			err = editConfig(file, paths, fields)
		}
		spec.Args = append(spec.Args, arg)
	}
	spec.Args = append(spec.Args, flags...)
	return spec, err
}

// overrides returns the flags and the fields of the configuration that a program needs outside a pod.
func (k *kubelet) overrides(pod *corev1.Pod, kubeconfig string) (flags []string, fields map[string]any) {
	program := programOf(pod)
	flags = []string{"--kubeconfig=" + kubeconfig}
	grpc := k.address("drover-autoscaler", "grpc")
	probes := k.address(program, "probes")
	fields = map[string]any{"healthProbeBindAddress": probes, "metricsBindAddress": k.address(program, "metrics")}
	const leaderElect = "leaderElection.leaderElect" // the only replica would lose its Lease on a busy machine
	switch program {
	case "drover-scheduler":
		flags = []string{"--secure-port=0", "--binding-webhook-cert-dir=", "--binding-webhook-service="} // Services lead nowhere
		return flags, map[string]any{"clientConnection.kubeconfig": kubeconfig, leaderElect: false}
	case "drover-certificates":
		flags = append(flags, "--health-probe-bind-address="+probes)
	case "drover-manager":
		fields[leaderElect] = false
		fields["autoscaler.address"] = grpc
		fields["autoscaler.tls.serverName"] = "drover-autoscaler." + pod.Namespace + ".svc"
	case "drover-autoscaler":
		fields["listenAddress"] = grpc
		fields["metricsInsecure"] = true
		fields["provider.karpenter.kubeconfig"] = kubeconfig
		fields["standby.kubeconfig"] = kubeconfig
		fields["standby.address"] = grpc
		if !isJob(pod) {
			flags = nil
		}
	}
	return flags, fields
}

// mount writes the volumes into a directory with the pod's name, so the pod of a StatefulSet keeps its state. The result translates paths.
func (k *kubelet) mount(ctx context.Context, pod *corev1.Pod) (*strings.Replacer, error) {
	volumes := map[string]corev1.Volume{}
	for _, v := range pod.Spec.Volumes {
		volumes[v.Name] = v
	}
	var paths []string
	for _, m := range pod.Spec.Containers[0].VolumeMounts {
		dir := filepath.Join(k.dir, pod.Name, m.MountPath)
		paths = append(paths, m.MountPath, dir)
		files, err := k.files(ctx, volumes[m.Name])
		err = errors.Join(err, os.MkdirAll(dir, 0o700))
		for name, data := range files {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), data, 0o600))
		}
		if err != nil {
			return nil, err
		}
	}
	return strings.NewReplacer(paths...), nil
}

func (k *kubelet) files(ctx context.Context, v corev1.Volume) (files map[string][]byte, err error) {
	switch {
	case v.Secret != nil:
		var secret corev1.Secret
		err = k.bench.client.Get(ctx, client.ObjectKey{Namespace: droverNamespace, Name: v.Secret.SecretName}, &secret)
		if ptr.Deref(v.Secret.Optional, false) {
			err = client.IgnoreNotFound(err)
		}
		files = secret.Data
	case v.ConfigMap != nil:
		var config corev1.ConfigMap
		err = k.bench.client.Get(ctx, client.ObjectKey{Namespace: droverNamespace, Name: v.ConfigMap.Name}, &config)
		files = map[string][]byte{}
		for name, text := range config.Data {
			files[name] = []byte(text)
		}
	}
	return files, err
}

func editConfig(file string, paths *strings.Replacer, fields map[string]any) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var config map[string]any
	if err := yaml.Unmarshal([]byte(paths.Replace(string(data))), &config); err != nil {
		return err
	}
	for field, value := range fields {
		if err := unstructured.SetNestedField(config, value, strings.Split(field, ".")...); err != nil {
			return err
		}
	}
	for _, field := range []string{"state", "previousState"} {
		if state, _ := config[field].(string); strings.HasPrefix(state, "kubernetes://") {
			config[field] = fmt.Sprint(state, "?kubeconfig=", fields["standby.kubeconfig"])
		}
	}
	if data, err = yaml.Marshal(config); err != nil {
		return err
	}
	return os.WriteFile(file, data, 0o600)
}

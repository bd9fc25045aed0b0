package chart

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	schedulerconfig "k8s.io/kubernetes/pkg/scheduler/apis/config"
	schedulerscheme "k8s.io/kubernetes/pkg/scheduler/apis/config/scheme"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/validation"
)

const withCoscheduling = "coscheduling.enabled=true,"

// schedulerFile returns the scheduler's configuration file for these values.
func schedulerFile(t *testing.T, values string, flags ...string) string {
	t.Helper()
	objects, err := Render(t.Context(), values, flags...)
	if err != nil {
		t.Fatal(err)
	}
	for _, u := range objects {
		if text, found, _ := unstructured.NestedString(u.Object, "data", "scheduler.yaml"); found {
			return text
		}
	}
	t.Fatalf("%s: the scheduler has no configuration", values)
	return ""
}

// kube-scheduler refuses profiles that differ in how they sort the queue.
func TestCoschedulingIsValidBesideTheProfilesOfVNAffinity(t *testing.T) {
	config := &schedulerconfig.KubeSchedulerConfiguration{}
	text := schedulerFile(t, withCoscheduling+"vnaffinity.enabled=true")
	if err := runtime.DecodeInto(schedulerscheme.Codecs.UniversalDecoder(), []byte(text), config); err != nil {
		t.Fatal(err)
	}
	if err := validation.ValidateKubeSchedulerConfiguration(config); err != nil {
		t.Error(err)
	}
	if len(config.Profiles) != 3 {
		t.Fatalf("%d profiles, want 3", len(config.Profiles))
	}
	for _, profile := range config.Profiles {
		if got := profile.Plugins.QueueSort.Enabled; len(got) != 1 || got[0].Name != "Coscheduling" {
			t.Errorf("%s sorts the queue with %v, want only Coscheduling", profile.SchedulerName, got)
		}
	}
}

func TestCoschedulingIsRefusedWhereItCannotRun(t *testing.T) {
	for _, c := range []struct{ cluster, values, want string }{
		{"1.37.3", "scheduler.version=1.37", "scheduler.version: 1.37: must be Auto or 1.36 with Coscheduling"},
		{"1.35.8", "", "coscheduling.enabled: must be false where scheduler.enabled is false, and before Kubernetes 1.36"},
		{"1.36.8", "scheduler.enabled=false", "coscheduling.enabled: must be false where scheduler.enabled is false"},
		{"1.36.8", "scheduler.config.profiles[0].schedulerName=own", "coscheduling.enabled: must be false where scheduler.config.profiles"},
	} {
		if _, err := Render(t.Context(), withCoscheduling+c.values, "--kube-version="+c.cluster); !strings.Contains(message(err), c.want) {
			t.Errorf("%s on %s: got %v, want an error with %q", c.values, c.cluster, err, c.want)
		}
	}
}

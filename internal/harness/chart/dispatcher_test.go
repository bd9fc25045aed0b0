package chart

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

func TestOneValueTurnsTheDispatcherOn(t *testing.T) {
	type rights = []configv1alpha1.DispatcherRight
	const (
		selfSigned  = `"--dispatcher=hub"`
		certManager = `"spiffe://drover/dispatcher/hub"`
	)
	for _, c := range []struct {
		name, values string
		rights       rights
		// issuer is the text of the object that issues the certificate; empty: the user brings it.
		issuer, serverName string
	}{
		{name: "alone", rights: rights{{Name: "hub"}}, issuer: selfSigned},
		{name: "cert-manager", values: ",certificates.issuer=CertManager", rights: rights{{Name: "hub"}}, issuer: certManager},
		{name: "beside another dispatcher", values: ",certificates.issuer=None,autoscaler.config.dispatchers[0].name=other",
			rights: rights{{Name: "other"}, {Name: "hub"}}},
		{name: "for some clusters", values: ",autoscaler.config.dispatchers[0].name=hub,autoscaler.config.dispatchers[0].clusters={east}",
			rights: rights{{Name: "hub", Clusters: []string{"east"}}}, issuer: selfSigned},
		{name: "autoscaler elsewhere", serverName: "fleet.example", values: ",coordinator.enabled=true,autoscaler.enabled=false," +
			"manager.config.autoscaler.address=10.0.0.1:9443,manager.config.autoscaler.tls.serverName=fleet.example"},
	} {
		t.Run(c.name, func(t *testing.T) {
			objects, err := Render(t.Context(), "clusterID=hub,kueue.dispatcher=true"+c.values)
			if err != nil {
				t.Fatal(err)
			}
			var manager configv1alpha1.ManagerConfiguration
			var autoscaler configv1alpha1.AutoscalerConfiguration
			var all strings.Builder
			for _, u := range objects {
				text, err := u.MarshalJSON()
				all.Write(text)
				if file, found, _ := unstructured.NestedString(u.Object, "data", "manager.yaml"); found {
					err = configv1alpha1.Decode([]byte(file), &manager)
				} else if file, found, _ := unstructured.NestedString(u.Object, "data", "autoscaler.yaml"); found {
					err = configv1alpha1.Decode([]byte(file), &autoscaler)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			tls := configv1alpha1.ClientTLS{CAFile: "/etc/drover-tls/ca.crt", ServerName: c.serverName,
				CertFile: "/etc/drover-dispatcher-tls/tls.crt", KeyFile: "/etc/drover-dispatcher-tls/tls.key"}
			if k := manager.Kueue; !k.Enabled || !k.Dispatcher.Enabled || k.Dispatcher.TLS != tls || manager.Autoscaler.TLS.CertFile != "/etc/drover-tls/tls.crt" {
				t.Errorf("the manager has kueue %+v and autoscaler %+v, want the dispatcher with %+v", k, manager.Autoscaler, tls)
			}
			if diff := cmp.Diff(c.rights, autoscaler.Dispatchers); diff != "" {
				t.Errorf("rights (-want +got):\n%s", diff)
			}
			for text, want := range map[string]bool{selfSigned: c.issuer == selfSigned, certManager: c.issuer == certManager,
				`{"mountPath":"/etc/drover-dispatcher-tls","name":"dispatcher-tls"`:         true,
				`{"name":"dispatcher-tls","secret":{"secretName":"drover-dispatcher-tls"}}`: true,
				`"name":"drover-manager-kueue"`:                                             true,
			} {
				if got := strings.Contains(all.String(), text); got != want {
					t.Errorf("an object has %s: %v, want %v", text, got, want)
				}
			}
		})
	}
}

func TestNobodyIsADispatcherByDefault(t *testing.T) {
	out, err := Helm(t.Context(), "template", "drover", Dir, "--set", "kueue.enabled=true,crds.install=false")
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"dispatchers:", "dispatcher:", "--dispatcher", "/etc/drover-dispatcher-tls"} {
		if strings.Contains(out, text) {
			t.Errorf("an object has %s", text)
		}
	}
}

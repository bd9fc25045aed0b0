package coordinator

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/watchgroup"
	"github.com/drover-sh/drover/internal/base/decoding"
)

// WriteWebhook reads WatchGroups, such as the list that kubectl prints, and writes their MutatingWebhookConfiguration, which calls the coordinator in a
// namespace. caFile, which may be empty, has the authority of the webhook's certificate. Invalid WatchGroups are left out, and returned as an error.
func WriteWebhook(in io.Reader, out, warnings io.Writer, namespace, caFile string) error {
	to := admissionregistrationv1.WebhookClientConfig{Service: &admissionregistrationv1.ServiceReference{
		Namespace: namespace, Name: LeaseName, Path: ptr.To(watchgroup.WebhookPath),
	}}
	if caFile != "" {
		var err error
		if to.CABundle, err = os.ReadFile(caFile); err != nil {
			return fmt.Errorf("--ca-file: %w", err)
		}
		if !x509.NewCertPool().AppendCertsFromPEM(to.CABundle) {
			return fmt.Errorf("--ca-file: %s holds no certificate", caFile)
		}
	}
	groups, err := readGroups(in, warnings)
	if err != nil {
		return fmt.Errorf("reading WatchGroups: %w", err)
	}
	config, refused := watchgroup.WebhookConfiguration(groups, to)
	text, err := yaml.Marshal(config)
	if err != nil {
		return err
	}
	if _, err := out.Write(text); err != nil {
		return err
	}
	return refused
}

// readGroups ignores other kinds, with a warning.
func readGroups(in io.Reader, warnings io.Writer) ([]lbv1alpha1.WatchGroup, error) {
	data, err := io.ReadAll(in)
	if err != nil {
		return nil, err
	}
	manifests, err := decoding.ReadManifests("-", data)
	if err := errors.Join(append(manifests.Warnings, err, manifests.CheckRepeatedKeys())...); err != nil {
		if !startsWithList(data) { // released versions accept any text after a list
			return nil, err
		}
		fmt.Fprintln(warnings, "Warning: some text after the list is ignored:", err)
	}
	var found []decoding.Object
	for _, o := range manifests.Objects {
		if isWatchGroup(o) {
			found = append(found, o)
		}
	}
	// Only an empty list says that there are no WatchGroups. If kubectl has failed, the input is empty, and the output would have no rules.
	hasItems := slices.ContainsFunc(manifests.Objects, func(o decoding.Object) bool { return o.IsItem() })
	isEmptyList := !hasItems && (manifests.HasList || startsWithList(data))
	if len(found) == 0 && !isEmptyList {
		return nil, manifests.Missing("object of the kind WatchGroup")
	}
	isUsed := func(o decoding.Object) bool { return isWatchGroup(o) || isEmptyList }
	for _, warning := range manifests.Ignored(isUsed) {
		fmt.Fprintln(warnings, "Warning:", warning)
	}
	groups := make([]lbv1alpha1.WatchGroup, len(found))
	for i, o := range found {
		if err := yaml.UnmarshalStrict(o.YAML(), &groups[i]); err != nil {
			return nil, fmt.Errorf("%s: %w", o.Position, err)
		}
	}
	return groups, nil
}

// isWatchGroup also accepts an object whose kind is missing or misspelt. If such an object were skipped, its resources would get no rule.
func isWatchGroup(o decoding.Object) bool {
	if o.APIVersion == lbv1alpha1.GroupVersion.String() {
		return o.Kind != "VirtualNodeSlice"
	}
	return strings.EqualFold(o.Kind, "WatchGroup") || (o.Kind == "" && o.IsItem())
}

// startsWithList reports whether the first document is a valid list of WatchGroups.
func startsWithList(data []byte) bool {
	var list lbv1alpha1.WatchGroupList
	return yaml.UnmarshalStrict(data, &list) == nil && strings.HasSuffix(list.Kind, "List")
}

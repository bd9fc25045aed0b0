package coordinator

import (
	"crypto/x509"
	"fmt"
	"io"
	"slices"
	"strings"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/base/limited"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/sharding/watchgroup"
)

// WriteWebhook reads WatchGroups from standard input, such as the list that kubectl prints, and writes their MutatingWebhookConfiguration,
// which calls the coordinator in a namespace. caFile, which may be empty, has the authority of the webhook's certificate. Invalid WatchGroups
// are left out, and returned as an error.
func WriteWebhook(in inputs.Reader, out io.Writer, namespace, caFile string) error {
	to := service(namespace)
	if caFile != "" {
		var err error
		if to.CABundle, err = limited.ReadFile(caFile, limited.File); err != nil {
			return fmt.Errorf("--ca-file: %w", err)
		}
		if !x509.NewCertPool().AppendCertsFromPEM(to.CABundle) {
			return fmt.Errorf("--ca-file: %s holds no certificate", caFile)
		}
	}
	groups, err := readGroups(in)
	if err != nil {
		return fmt.Errorf("reading WatchGroups: %w", err)
	}
	config, refused := watchgroup.WebhookConfiguration(groups, to)
	text, err := terminal.MarshalYAML(config)
	if err != nil {
		return err
	}
	if _, err := out.Write(text); err != nil {
		return err
	}
	return refused
}

// readGroups ignores other kinds, with a warning.
func readGroups(in inputs.Reader) ([]lbv1alpha1.WatchGroup, error) {
	manifests, err := in.Manifests("-", limited.File, inputs.BuiltIn())
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(slices.Clone(manifests.Objects), func(o decoding.Object) bool { return !isWatchGroup(o) })
	// Only an empty list says that there are no WatchGroups. If kubectl has failed, the input is empty, and the output would have no rules.
	hasItems := slices.ContainsFunc(manifests.Objects, func(o decoding.Object) bool { return o.IsItem() })
	isEmptyList := !hasItems && (manifests.HasList || slices.ContainsFunc(manifests.Objects, isListWithoutItems))
	if len(found) == 0 && !isEmptyList {
		return nil, manifests.Missing("object of the kind WatchGroup")
	}
	isUsed := func(o decoding.Object) bool { return isWatchGroup(o) || isEmptyList }
	if warning := manifests.Ignored(isUsed); warning != nil {
		terminal.NewPrinter(in.Stderr).Println("Warning:", warning)
	}
	groups := make([]lbv1alpha1.WatchGroup, len(found))
	for i, o := range found {
		if o.GroupVersionKind().Group != lbv1alpha1.GroupName {
			return nil, o.Wrap(fmt.Errorf("apiVersion: %q: must be %s", o.APIVersion, lbv1alpha1.GroupVersion))
		}
		if err := o.Decode(&groups[i]); err != nil {
			return nil, o.Wrap(err)
		}
	}
	return groups, nil
}

// isWatchGroup does not look at the group. If a WatchGroup with a misspelt group were skipped, its resources would get no rule.
func isWatchGroup(o decoding.Object) bool { return strings.EqualFold(o.Kind, "WatchGroup") }

// isListWithoutItems decodes strictly, so that a list whose field items is misspelt does not count as empty.
func isListWithoutItems(o decoding.Object) bool {
	var list lbv1alpha1.WatchGroupList
	return decoding.Strict(o.JSON, &list) == nil && strings.HasSuffix(list.Kind, "List")
}

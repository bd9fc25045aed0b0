package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/base/inputs"
	"github.com/drover-sh/drover/internal/base/limited"
	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/providers/karpenter"
	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
)

// forwardToLeader is a shell command. The holder of the Lease is the pod's name, an underscore and an ID.
const forwardToLeader = `  leader=$(kubectl get lease -n kube-system karpenter-leader-election -o jsonpath='{.spec.holderIdentity}')
  kubectl port-forward -n kube-system "pod/${leader%%_*}" 8080 &`

// maxValues is the size of the largest offerings that fit into the chart's ConfigMap, beside the configuration.
const maxValues = 1000 << 10

func newOfferings() *cobra.Command {
	var from, url, file, class, types, output string
	var validation inputs.Validation
	var selection karpenter.Selection
	command := &cobra.Command{
		Use:   "offerings --from karpenter|file",
		Short: "Writes the instance types of a cloud, for the provider karpenter",
		Long: `Writes the OfferingList that the provider karpenter reads, or with "-o values" the same list as values of the Helm chart.

--from karpenter reads prices and zones from the metrics of Karpenter's leader on AWS:

` + forwardToLeader + `
  kubectl get ec2nodeclass default -o yaml |
    drover-autoscaler offerings --node-class - --instance-types 'm7i\..*' -o values > my-offerings.yaml

The prices in the file do not follow Karpenter's. Those of NodePools that Drover takes over do, and need no file.

--from file reads instance types as JSON, in the form of Karpenter's kwok cloud provider.`,
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if types != "" {
				if selection.InstanceTypes, err = regexp.Compile("^(?:" + types + ")$"); err != nil {
					return fmt.Errorf("--instance-types: %q: %w", types, err)
				}
			}
			list := configv1alpha1.OfferingList{TypeMeta: metav1.TypeMeta{APIVersion: configv1alpha1.GroupVersion.String(), Kind: "OfferingList"}}
			reader := inputs.Reader{Stdin: cmd.InOrStdin(), Stderr: cmd.ErrOrStderr(), Validation: validation}
			switch from {
			case "karpenter":
				if !cmd.Flags().Changed("capacity-types") { // else a reservation would be billed beside the nodes on demand
					selection.CapacityTypes = append(selection.CapacityTypes, "reserved")
				}
				selection.Note = func(note string) { terminal.NewPrinter(cmd.ErrOrStderr()).Println("note:", note) }
				if selection.NodeClass, err = readNodeClass(class, reader, selection.Note); err == nil {
					list.Offerings, err = scrape(cmd.Context(), url, selection)
				}
			case "file":
				list.Offerings, err = readInstanceTypes(file, reader, selection)
			default:
				return fmt.Errorf("--from: %q: must be karpenter or file", from)
			}
			if err != nil {
				return err
			}
			return writeOfferings(cmd.OutOrStdout(), &list, output)
		},
	}
	flags := command.Flags()
	flags.StringVar(&from, "from", "karpenter", "karpenter or file")
	flags.StringVar(&url, "url", "http://127.0.0.1:8080/metrics", "Karpenter's metrics")
	flags.StringVarP(&file, "filename", "f", "-", "instance types; - reads standard input")
	flags.StringVar(&class, "node-class", "",
		"manifests with the nodes' EC2NodeClass, also in a list or among other kinds; - reads standard input; default: Linux with default settings")
	flags.StringVar(&types, "instance-types", "", "regular expression for whole names; default: all")
	flags.StringSliceVar(&selection.CapacityTypes, "capacity-types", []string{"on-demand"},
		"any of on-demand, spot and reserved; without this flag, Karpenter's reservations are added")
	flags.StringSliceVar(&selection.Zones, "zones", nil, "default: all")
	flags.StringVarP(&output, "output", "o", "yaml", "yaml or values")
	validation.AddFlag(command)
	return command
}

func writeOfferings(to io.Writer, list *configv1alpha1.OfferingList, output string) error {
	var out any = list
	switch output {
	case "yaml":
	case "values":
		out = map[string]any{"autoscaler": map[string]any{"offerings": list.Offerings}}
	default:
		return fmt.Errorf("--output: %q: must be yaml or values", output)
	}
	text, err := terminal.MarshalYAML(out)
	if err != nil {
		return err
	}
	if n := len(list.Offerings); output == "values" && len(text) > maxValues {
		return fmt.Errorf("--output: %q: the chart's ConfigMap has room for about %d of these %d offerings: select fewer with --instance-types, "+
			"or let Drover take over your NodePools, which needs no offerings", output, n*maxValues/len(text), n)
	}
	_, err = to.Write(text)
	return err
}

func readInstanceTypes(path string, reader inputs.Reader, selection karpenter.Selection) ([]configv1alpha1.Offering, error) {
	data, err := reader.Bytes(path, limited.File)
	if err != nil {
		return nil, fmt.Errorf("--filename: %w", err)
	}
	offerings, err := karpenter.FromInstanceTypes(data, selection)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", decoding.NameOf(path), err)
	}
	return offerings, nil
}

// readNodeClass returns nil if there is no path.
func readNodeClass(path string, reader inputs.Reader, note func(string)) (*unstructured.Unstructured, error) {
	if path == "" {
		return nil, nil
	}
	manifests, err := reader.Manifests(path, limited.File, inputs.WithKarpenter())
	if err != nil {
		return nil, fmt.Errorf("--node-class: %w", err)
	}
	class, err := manifests.Only("EC2NodeClass")
	if err != nil {
		return nil, fmt.Errorf("--node-class: %w", err)
	}
	if warning := manifests.Ignored(func(o decoding.Object) bool { return o.Kind == class.Kind }); warning != nil {
		note("--node-class: " + warning.Error())
	}
	return class.Unstructured()
}

func scrape(ctx context.Context, url string, selection karpenter.Selection) ([]configv1alpha1.Offering, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, fmt.Errorf("--url: %w", err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, fmt.Errorf("--url: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("--url: %s: %s", url, response.Status)
	}
	offerings, err := karpenter.FromMetrics(io.LimitReader(response.Body, 256<<20), selection)
	if errors.Is(err, ec2.ErrNoPrices) {
		return nil, terminal.Errorf("--url: %s: %w\nThis may be a standby. Only Karpenter's leader has prices, only on AWS, and only with a NodePool. "+
			"To reach the leader:\n\n%s", url, err, terminal.Text(forwardToLeader))
	}
	return offerings, err
}

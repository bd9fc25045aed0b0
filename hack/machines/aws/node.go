package main

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	ec2types "github.com/aws/aws-sdk-go-v2/service/ec2/types"
	awsv1 "github.com/aws/karpenter-provider-aws/pkg/apis/v1"
	awsoptions "github.com/aws/karpenter-provider-aws/pkg/operator/options"
	"github.com/aws/karpenter-provider-aws/pkg/providers/amifamily/bootstrap/mime"
	"github.com/aws/karpenter-provider-aws/pkg/providers/instancetype"
	"github.com/samber/lo"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

const ebsZoneLabel = "topology.ebs.csi.aws.com/zone"

// nodeConfig is the user data of Amazon Linux 2023.
type nodeConfig struct {
	Spec struct {
		Instance struct {
			LocalStorage struct{ Strategy *awsv1.InstanceStorePolicy }
		}
		Kubelet struct {
			Flags  []string
			Config struct {
				MaxPods, PodsPerCore         *int32
				KubeReserved, SystemReserved map[string]string
				EvictionHard, EvictionSoft   map[string]string
				RegisterWithTaints           []corev1.Taint
			}
		}
	}
}

// parseUserData merges all NodeConfigs in user data. Later ones override earlier ones.
func parseUserData(encoded string) (config *nodeConfig, err error) {
	data, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return nil, err
	}
	parts, err := mime.NewArchive(string(data))
	for _, part := range parts {
		if part.ContentType == mime.ContentTypeNodeConfig {
			err = errors.Join(err, yaml.Unmarshal([]byte(part.Content), &config))
		}
	}
	if config == nil {
		return nil, errors.Join(errors.New("no NodeConfig: only the AMI family AL2023 boots on the fake EC2"), err)
	}
	return config, err
}

// newNode returns the Node of an instance. It knows only the hardware and the launch template, as a real node does.
func newNode(ctx context.Context, s settings, l *launch, hardware ec2types.InstanceTypeInfo, template *ec2types.RequestLaunchTemplateData) (*corev1.Node, error) {
	config, err := parseUserData(*template.UserData)
	if err != nil {
		return nil, fmt.Errorf("user data: %w", err)
	}
	var volumes []*awsv1.BlockDeviceMapping
	for _, m := range template.BlockDeviceMappings {
		if size := lo.FromPtr(m.Ebs).VolumeSize; size != nil {
			volumes = append(volumes, &awsv1.BlockDeviceMapping{DeviceName: m.DeviceName,
				EBS: &awsv1.BlockDevice{VolumeSize: resource.NewQuantity(int64(*size)<<30, resource.BinarySI)}})
		}
	}
	// The provider has the formulas with which the image reserves resources.
	kubelet := config.Spec.Kubelet.Config
	ctx = awsoptions.ToContext(ctx, &awsoptions.Options{VMMemoryOverheadPercent: cmp.Or(s.MemoryOverhead, 0.06)})
	t := instancetype.NewInstanceType(ctx, hardware, region, nil, nil, volumes, config.Spec.Instance.LocalStorage.Strategy, nil, kubelet.MaxPods,
		kubelet.PodsPerCore, kubelet.KubeReserved, kubelet.SystemReserved, kubelet.EvictionHard, kubelet.EvictionSoft, awsv1.AMIFamilyAL2023, nil)
	efas := lo.CountBy(template.NetworkInterfaces, func(n ec2types.LaunchTemplateInstanceNetworkInterfaceSpecificationRequest) bool {
		return strings.HasPrefix(lo.FromPtr(n.InterfaceType), "efa")
	})
	t.Capacity[awsv1.ResourceEFA] = *resource.NewQuantity(int64(efas), resource.DecimalSI)
	if s.NoDevicePlugin {
		delete(t.Capacity, awsv1.ResourceNVIDIAGPU)
	}

	// The labels of kubelet, the cloud controller manager and the EBS driver.
	arch := t.Requirements.Get(corev1.LabelArchStable).Any()
	all := labels.Set{
		corev1.LabelHostname: l.Node, awsv1.LabelTopologyZoneID: zoneID(l.Zone),
		corev1.LabelOSStable: "linux", "beta.kubernetes.io/os": "linux",
		corev1.LabelArchStable: arch, "beta.kubernetes.io/arch": arch,
		corev1.LabelInstanceTypeStable: l.Type, corev1.LabelInstanceType: l.Type,
		corev1.LabelTopologyRegion: region, corev1.LabelFailureDomainBetaRegion: region,
		corev1.LabelTopologyZone: l.Zone, corev1.LabelFailureDomainBetaZone: l.Zone, ebsZoneLabel: l.Zone,
	}
	for _, flag := range config.Spec.Kubelet.Flags {
		if list, ok := strings.CutPrefix(flag, "--node-labels="); ok {
			given, err := labels.ConvertSelectorToLabelsMap(strings.Trim(list, `"`))
			if err != nil {
				return nil, fmt.Errorf("user data: %s: %w", flag, err)
			}
			all = labels.Merge(given, all)
		}
	}
	absent := func(_ corev1.ResourceName, q resource.Quantity) bool { return q.IsZero() }
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: l.Node, Labels: all, Annotations: map[string]string{"kwok.x-k8s.io/node": "fake"}},
		Spec:       corev1.NodeSpec{ProviderID: "aws:///" + l.Zone + "/" + l.Instance, Taints: kubelet.RegisterWithTaints},
		Status:     corev1.NodeStatus{Capacity: lo.OmitBy(t.Capacity, absent), Allocatable: lo.OmitBy(t.Allocatable(), absent)},
	}, nil
}

// syncNodes registers the Nodes of instances that have booted. Like the cloud controller manager, it deletes those of terminated instances.
func (c *cloud) syncNodes(ctx context.Context, kube client.Client) (err error) {
	c.mu.Lock()
	launches := lo.FromSlicePtr(c.state.Launches)
	c.mu.Unlock()
	s := c.settings()
	for _, l := range launches {
		switch {
		case l.Terminated:
			var node corev1.Node
			if kube.Get(ctx, client.ObjectKey{Name: l.Node}, &node) == nil && node.DeletionTimestamp == nil {
				err = errors.Join(err, client.IgnoreNotFound(kube.Delete(ctx, &node)))
			}
		case l.Booting != nil && !s.HoldBoots && time.Since(*l.Description.LaunchTime) >= s.BootTime:
			failure := client.IgnoreAlreadyExists(kube.Create(ctx, l.Booting.DeepCopy()))
			if failure == nil {
				failure = c.update(func(l *launch) { l.Booting = nil }, l.Instance)
			}
			err = errors.Join(err, failure)
		}
	}
	return err
}

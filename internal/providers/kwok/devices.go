package kwok

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/devices"
)

const (
	// annotationDevices has a Node's packed devices in base64. So the Node keeps them if its offering changes.
	annotationDevices = "fleet.lucy.sh/kwok-devices"
	// driverLatency is the time from the registration of a Node until its ResourceSlices are created.
	driverLatency = 2 * time.Second
)

// devicesOf returns the devices of an offering.
func (p *Provider) devicesOf(offering string) []devices.Pool {
	for _, o := range p.catalogue.Offerings() {
		if o.Name == offering {
			return o.Devices
		}
	}
	return nil
}

// addDevices writes devices to the annotation of a new Node, and removes the resources that stand for them.
func addDevices(n *corev1.Node, pools []devices.Pool) error {
	if len(pools) == 0 {
		return nil
	}
	template, err := devices.Pack(pools)
	if err != nil {
		return err
	}
	n.Annotations[annotationDevices] = base64.StdEncoding.EncodeToString(template.Packed)
	provided := func(name corev1.ResourceName, _ resource.Quantity) bool { return provides(pools, name) }
	maps.DeleteFunc(n.Status.Capacity, provided)
	maps.DeleteFunc(n.Status.Allocatable, provided)
	return nil
}

// provides reports whether a resource is that of a DeviceClass, or is named after a driver, as nvidia.com/gpu is after gpu.nvidia.com.
func provides(pools []devices.Pool, name corev1.ResourceName) bool {
	namedAfter := func(pool devices.Pool) bool {
		class := devices.ClassOf(&resourcev1.DeviceClass{ObjectMeta: metav1.ObjectMeta{Name: pool.Driver}})
		_, same := class.Suggests(name)
		return same
	}
	return strings.HasPrefix(string(name), resourcev1.ResourceDeviceClassPrefix) || slices.ContainsFunc(pools, namedAfter)
}

// publish creates the ResourceSlices of a machine that do not exist yet. Their owner is the Node, so the garbage collector deletes them.
func (p *Provider) publish(ctx context.Context, c *cluster, m *machine) error {
	p.mu.Lock()
	annotation := m.unpublished
	owner := metav1.OwnerReference{APIVersion: "v1", Kind: "Node", Name: nodeName(m.Ref), UID: m.uid}
	p.mu.Unlock()
	pools, err := unpackDevices(annotation)
	if err != nil {
		return fmt.Errorf("node %s in cluster %q: annotation %s: %w", owner.Name, c.id, annotationDevices, err)
	}
	for _, slice := range devices.Slices(pools, owner.Name) {
		slice.OwnerReferences = []metav1.OwnerReference{owner}
		if err := p.createSlice(ctx, c, slice); err != nil {
			return fmt.Errorf("creating ResourceSlice %s in cluster %q: %w", slice.Name, c.id, err)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	m.unpublished = ""
	return nil
}

func unpackDevices(annotation string) ([]devices.Pool, error) {
	packed, err := base64.StdEncoding.DecodeString(annotation)
	if err != nil {
		return nil, err
	}
	return devices.Unpack(packed)
}

func (p *Provider) createSlice(ctx context.Context, c *cluster, slice *resourcev1.ResourceSlice) error {
	ctx, cancel := context.WithTimeout(ctx, p.options.CallTimeout)
	defer cancel()
	_, err := c.client.ResourceV1().ResourceSlices().Create(ctx, slice, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

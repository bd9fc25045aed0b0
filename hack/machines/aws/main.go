// Command aws is Karpenter with its AWS provider on a fake EC2, for tests. It creates no client of AWS, and listens only on the loopback
// interface. Start reading at serve, and at the type cloud.
//
// The file $MACHINES_FILE has the settings of EC2, and is read again when it changes. The file $EC2_STATE has the instances and the log of
// launches. Replicas share both files, and only the leader writes. The flags are those of Karpenter.
//
// `aws instance-types` needs no cluster. It reads an EC2NodeClass from standard input, and prints what Karpenter makes of it as JSON.
package main

import (
	"context"
	"fmt"
	"os"
	"slices"

	awsv1 "github.com/aws/karpenter-provider-aws/pkg/apis/v1"
	corev1 "k8s.io/api/core/v1"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/operator/injection"
	"sigs.k8s.io/karpenter/pkg/operator/options"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	command := serve
	if len(os.Args) > 1 && os.Args[1] == "instance-types" {
		command = printInstanceTypes
		os.Args = slices.Delete(os.Args, 1, 2)
	}
	// With the name of a queue, the provider would create a client of SQS.
	os.Args = append(os.Args, "--cluster-name="+clusterName, "--eks-control-plane=true", "--interruption-queue=")
	ctx := injection.WithOptionsOrDie(context.Background(), options.Injectables...)

	// The provider's own program sets these two.
	v1.NormalizedLabels[ebsZoneLabel] = corev1.LabelTopologyZone
	awsv1.CapacityReservationsEnabled = options.FromContext(ctx).FeatureGates.ReservedCapacity

	c, err := newCloud(ctx, os.Getenv("MACHINES_FILE"), os.Getenv("EC2_STATE"))
	if err != nil {
		return err
	}
	return command(ctx, c)
}

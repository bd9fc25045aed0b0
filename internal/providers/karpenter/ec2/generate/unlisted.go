package main

// unlisted returns types with accelerators that no reference has. A reference replaces them. A value that no source states is left out,
// unless a comment derives it. As for all types that the module's VPC limits lack, the number of network cards stays unknown.
//
// The specifications are https://docs.aws.amazon.com/ec2/latest/instancetypes/ac.html.
func unlisted() map[string]row {
	return map[string]row{
		// From the answer of DescribeInstanceTypes in github.com/getmoto/moto, file moto/ec2/resources/instance_types.json.
		"trn2.3xlarge": {
			"arch": "amd64", "cpu": "12", "memory": "131072", "interfaces": "2", "addresses": "15", "vpc.amazonaws.com/efa": "1",
			"instance-hypervisor": "nitro", "instance-cpu-manufacturer": "intel", "instance-cpu-sustained-clock-speed-mhz": "3500",
			"instance-encryption-in-transit-supported": "true", "instance-ebs-bandwidth": "5000", "instance-local-nvme": "470",
			"instance-accelerator-name": "trainium2", "instance-accelerator-manufacturer": "aws", "instance-accelerator-count": "1",
			"aws.amazon.com/neuron": "1", "aws.amazon.com/neuroncore": "8",
		},
		// From the specifications. Its network is that of trn2.48xlarge there, so it gets the interfaces and EFAs of that type. It also has the
		// same 16 chips, but the specifications list none. If EC2 reports none either, Karpenter refuses the NodeClaim.
		"trn2u.48xlarge": {
			"arch": "amd64", "cpu": "192", "memory": "2097152", "interfaces": "2", "addresses": "50", "vpc.amazonaws.com/efa": "16",
			"instance-hypervisor": "nitro", "instance-cpu-manufacturer": "intel",
			"instance-encryption-in-transit-supported": "true", "instance-ebs-bandwidth": "80000", "instance-local-nvme": "7600",
			"instance-accelerator-name": "trainium2", "instance-accelerator-manufacturer": "aws", "instance-accelerator-count": "16",
			"aws.amazon.com/neuron": "16", "aws.amazon.com/neuroncore": "128",
		},
		// From the specifications. They give 39 interfaces on 17 cards, so those of the first card are an estimate: the mean, rounded down.
		// All other cards support EFA: https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/efa-acc-inst-types.html. A GPU has 185 GiB.
		"p6e-gb200.36xlarge": {
			"arch": "arm64", "cpu": "144", "memory": "983040", "interfaces": "2", "addresses": "50", "vpc.amazonaws.com/efa": "16",
			"instance-hypervisor": "nitro", "instance-encryption-in-transit-supported": "true",
			"instance-ebs-bandwidth": "60000", "instance-local-nvme": "22500",
			"instance-gpu-name": "b200", "instance-gpu-manufacturer": "nvidia", "instance-gpu-count": "4", "instance-gpu-memory": "189440",
			"nvidia.com/gpu": "4",
		},
	}
}

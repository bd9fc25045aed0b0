#!/bin/sh
# Runs kwok on this machine until it is interrupted. It acts as the kubelet of the simulated nodes in the cluster of your kubeconfig, and
# leaves all other nodes alone. `make kwok` builds kwok first.
set -eu
root=$(cd "$(dirname "$0")/.." && pwd)
stages=$root/bin/kwok-stages.yaml
sed 's/[$]NODE_READY_AFTER/0/' "$root/internal/harness/controlplane/stages.yaml" > "$stages"
exec "$root/bin/control-plane/kwok" --config "$stages" --manage-nodes-with-annotation-selector kwok.x-k8s.io/node=fake \
	--node-lease-duration-seconds 40

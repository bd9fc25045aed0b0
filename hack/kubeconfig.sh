#!/usr/bin/env bash
# Prints the kubeconfig with which the autoscaler of a fleet works in the cluster of kubectl's current context. Install the chart there first.
# The token is valid until you delete its Secret, or uninstall the chart.
#
#   hack/kubeconfig.sh [arguments of kubectl, such as --context=east] > east
#
# NAMESPACE is the chart's namespace, if that is not fleet-system.
set -euo pipefail

arguments=("$@" --namespace="${NAMESPACE:-fleet-system}")
secret=drover-autoscaler-token
run() { kubectl "${arguments[@]}" "$@"; }
cluster() { run config view --minify --flatten -o "jsonpath={.clusters[0].cluster.$1}"; }

run get serviceaccount drover-autoscaler >/dev/null
run apply -f - >&2 <<END
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: $secret
  annotations:
    kubernetes.io/service-account.name: drover-autoscaler
END
run wait --for='jsonpath={.data.token}' secret "$secret" >&2
token=$(run get secret "$secret" -o 'go-template={{.data.token | base64decode}}')
server=$(cluster server)
authority=$(cluster certificate-authority-data)

cat <<END
apiVersion: v1
kind: Config
current-context: drover
contexts:
- name: drover
  context: {cluster: drover, user: drover}
clusters:
- name: drover
  cluster: {server: "$server", certificate-authority-data: "$authority"}
users:
- name: drover
  user: {token: "$token"}
END

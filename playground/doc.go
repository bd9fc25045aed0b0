// Package playground starts a control plane and Drover's programs as processes on this machine, and plays stories on them. It is behind
// `make demo` and `bin/playground`.
//
// A Story applies one of the manifests in stories/ and waits for the expected result. The package schedules and plans nothing itself.
// Start reading at Start, then stories.go.
//
// # What differs from an installation
//
// The scheduler and the manager have the configuration in manifests/chart/config, except in these points:
//
//   - They have other addresses and credentials, shorter delays, and no leader election. internal/harness/localconfig/overrides.go lists each
//     setting with its reason.
//   - Without Options.KubeScheduler, the manager's backstop.schedulerNames is empty, and drover-scheduler has a second profile for the pods of
//     default-scheduler. It is a copy of the chart's profile without the plugin CapacityRequest. Both profiles sort the queue with kube-scheduler's
//     PrioritySort. With and without that option, drover-scheduler serves its webhook for bindings.
//
// The rest of the playground differs as follows:
//
//   - The autoscaler removes empty nodes after 2 s, and not after the default consolidationDelay.
//   - drover-scheduler and the autoscaler are administrators. The manager has the chart's roles and admission policies, except in the story
//     kueue-fleet.
//   - Kueue has the integrations batch/job, pod, deployment and statefulset, and the feature gate ConcurrentAdmission.
//   - The coordinator runs with the chart's label policies and without the webhook. It may label all resources.
package playground

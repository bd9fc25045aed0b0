{{/* Each check refuses what cannot work. Its message names the value, the reason, and what to do. */}}

{{- define "drover.check.version" }}
{{- $version := .Capabilities.KubeVersion.Version }}
{{- if semverCompare "<1.34.0-0" $version }}
{{- fail (printf "Kubernetes %s: Drover needs 1.34 or newer, which serves resource.k8s.io/v1. With `helm template`, set --kube-version to the version of your cluster" $version) }}
{{- end }}
{{- $schedulerVersion := include "drover.schedulerVersion" . }}
{{- if and .Values.scheduler.enabled (ne $schedulerVersion "1.36") }}
{{- if include "drover.coscheduling" . }}
{{- fail (printf "scheduler.version: %s: must be Auto or 1.36 with Coscheduling, which has no release for later versions" $schedulerVersion) }}
{{- end }}
{{- if and (semverCompare (printf "<%s.0-0" $schedulerVersion) $version) (not .Values.scheduler.allowVersionSkew) }}
{{- fail (printf "scheduler.version: %s: must not be newer than the cluster (%s). With `helm template`, pass --kube-version" $schedulerVersion $version) }}
{{- end }}
{{- end }}
{{- if include "drover.schedulerTooNew" . }}
{{- $reason := printf "drover-scheduler is kube-scheduler 1.36, which must not be newer than the cluster (%s)" $version }}
{{- if .Values.scheduler.enabled }}
{{- if .Values.vnaffinity.enabled }}
{{- fail (printf "vnaffinity.enabled: must be false before Kubernetes 1.36: %s" $reason) }}
{{- end }}
{{- if not (or .Values.manager.enabled .Values.autoscaler.enabled .Values.coordinator.enabled) }}
{{- fail (printf "manager.enabled: must be true before Kubernetes 1.36, where the manager writes the CapacityRequests: %s" $reason) }}
{{- end }}
{{- if lookup "apps/v1" "Deployment" .Values.namespace "drover-scheduler" }}
{{- fail (printf "scheduler.enabled: true: %s. Remove schedulerName from your pods and set scheduler.enabled=false, or keep it with scheduler.allowVersionSkew=true" $reason) }}
{{- end }}
{{- end }}
{{- if and .Values.manager.enabled (not .Values.kueue.standalone) }}
{{- $backstop := default dict .Values.manager.config.backstop }}
{{- if and .Values.scheduler.enabled (or (not (dig "enabled" true $backstop)) (eq (join "," $backstop.schedulerNames) "drover-scheduler")) }}
{{- fail (printf "manager.config.backstop: %s: must be enabled for default-scheduler before Kubernetes 1.36, or no pod gets a node: %s" (toJson $backstop) $reason) }}
{{- end }}
{{- $other := or (.Capabilities.APIVersions.Has "karpenter.sh/v1") (lookup "v1" "ConfigMap" "kube-system" "cluster-autoscaler-status") }}
{{- $launchesNothing := or (eq (include "drover.provider" .) "none") (dig "policy" "dryRun" false .Values.autoscaler.config) }}
{{- if and $other (not .Values.karpenter.enabled) (not (hasKey $backstop "schedulerNames")) (not $launchesNothing) }}
{{- fail "manager.config.backstop.schedulerNames: required before Kubernetes 1.36 in a cluster with Karpenter or Cluster Autoscaler: pods of default-scheduler would get nodes from both autoscalers. With Karpenter, set karpenter.enabled=true,karpenter.nodePools.enabled=true. If taints and selectors keep the pods apart, set it to {default-scheduler}" }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "drover.check.components" }}
{{- $values := .Values }}
{{- $firstInstall := and (include "drover.live" .) (not (.Capabilities.APIVersions.Has "loadbalance.k8s.io/v1alpha1")) }}
{{- range $name := list "manager.sharded" "autoscaler.sharded" }}
{{- $path := splitList "." $name }}
{{- if index $values (first $path) (last $path) }}
{{- if not $values.coordinator.enabled }}
{{- fail (printf "coordinator.enabled: must be true where %s is true" $name) }}
{{- end }}
{{- if $firstInstall }}
{{- fail (printf "%s: install without it, then upgrade with it: the cluster does not know WatchGroups yet" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and (not $values.coordinator.enabled) (.Capabilities.APIVersions.Has "loadbalance.k8s.io/v1alpha1") (lookup "apps/v1" "Deployment" $values.namespace "drover-coordinator") }}
{{- range (lookup "loadbalance.k8s.io/v1alpha1" "WatchGroup" "" "").items }}
{{- fail (printf "coordinator.enabled: must be true until WatchGroup %s/%s is deleted: only the coordinator removes its finalizer" .metadata.namespace .metadata.name) }}
{{- end }}
{{- end }}
{{- if and $values.manager.enabled (not $values.autoscaler.enabled) (not $values.kueue.standalone) (not (dig "autoscaler" "address" "" $values.manager.config)) }}
{{- fail "manager.config.autoscaler.address: required where autoscaler.enabled is false: host:port of the fleet's autoscaler. For Kueue without an autoscaler, set kueue.standalone=true" }}
{{- end }}
{{- if and $values.kueue.dispatcher (not $values.manager.enabled) }}
{{- fail "kueue.dispatcher: must be false where manager.enabled is false: the dispatcher is a part of the manager" }}
{{- end }}
{{- if and $values.karpenter.enabled (not $values.autoscaler.enabled) (not $values.manager.enabled) }}
{{- fail "karpenter.enabled: must be false where autoscaler.enabled and manager.enabled are false: nothing would use it" }}
{{- end }}
{{- if and $values.clusterapi.enabled (or $values.karpenter.enabled (not $values.autoscaler.enabled)) }}
{{- fail "clusterapi.enabled: must be false where autoscaler.enabled is false or karpenter.enabled is true" }}
{{- end }}
{{- if and $values.autoscaler.sharded (not $values.autoscaler.config.state) }}
{{- fail "autoscaler.config.state: required where autoscaler.sharded is true: a bucket, such as s3://name?region=eu-west-1" }}
{{- end }}
{{- if and (gt (int $values.autoscaler.replicas) 1) (not $values.autoscaler.sharded) }}
{{- fail (printf "autoscaler.replicas: %v: must be 0 or 1 where autoscaler.sharded is false. A standby does not count" $values.autoscaler.replicas) }}
{{- end }}
{{- end }}

{{- define "drover.check.coscheduling" }}
{{- if (.Values.coscheduling).enabled }}
{{- if not (include "drover.installs" (list . "scheduler")) }}
{{- fail "coscheduling.enabled: must be false where scheduler.enabled is false, and before Kubernetes 1.36: Coscheduling is a plugin of drover-scheduler" }}
{{- end }}
{{- if .Values.scheduler.config.profiles }}
{{- fail "coscheduling.enabled: must be false where scheduler.config.profiles replaces the chart's profiles. Remove these profiles, or enable Coscheduling in them: see config/coscheduling.yaml in the chart" }}
{{- end }}
{{- if and (include "drover.live" .) (not (.Capabilities.APIVersions.Has "scheduling.x-k8s.io/v1alpha1/PodGroup")) }}
{{- fail "coscheduling.enabled: true, but the cluster lacks the CRD podgroups.scheduling.x-k8s.io, so drover-scheduler would schedule no pods. First install that CRD of scheduler-plugins" }}
{{- end }}
{{- end }}
{{- end }}

{{/* Only the upgrade that turns Kueue or the manager off reads its objects, so that a broken Kueue stops no other one. */}}
{{- define "drover.check.kueue" }}
{{- $off := or (not .Values.manager.enabled) (not (or .Values.kueue.enabled .Values.kueue.dispatcher)) }}
{{- $value := ternary "kueue.enabled" "manager.enabled" .Values.manager.enabled }}
{{- if and $off (.Capabilities.APIVersions.Has "kueue.x-k8s.io/v1beta2") (lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "drover-manager-kueue") }}
{{- range $kind := list "ClusterQueue" "Cohort" }}
{{- range (lookup "kueue.x-k8s.io/v1beta2" $kind "" "").items }}
{{- $annotations := default dict .metadata.annotations }}
{{- if or (eq (get $annotations "fleet.lucy.sh/quota-follows-stock") "true") (hasKey $annotations "fleet.lucy.sh/written-quota") }}
{{- fail (printf "%s: must be true while the quota of %s %s follows the stock, or it could stay lowered. Remove its annotation fleet.lucy.sh/quota-follows-stock, and wait until fleet.lucy.sh/written-quota is gone" $value $kind .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Decisions that depend on several values or on the cluster. Those with a yes or no return "true" or "". */}}

{{/* drover.live returns whether Helm has a cluster. Without one, as in `helm template`, lookup finds nothing. */}}
{{- define "drover.live" -}}
{{- if lookup "v1" "Namespace" "" "default" }}true{{ end -}}
{{- end -}}

{{/* drover.before136 returns whether the cluster lacks MutatingAdmissionPolicy, and is older than drover-scheduler. */}}
{{- define "drover.before136" -}}
{{- if semverCompare "<1.36.0-0" .Capabilities.KubeVersion.Version }}true{{ end -}}
{{- end -}}

{{/* drover.schedulerTooNew returns whether drover-scheduler cannot run in this cluster. kube-scheduler then takes its place. */}}
{{- define "drover.schedulerTooNew" -}}
{{- if and (include "drover.before136" .) (not .Values.scheduler.allowVersionSkew) }}true{{ end -}}
{{- end -}}

{{/* drover.servesKubeScheduler returns whether Drover serves the pods of kube-scheduler because the cluster is, or was, too old for
drover-scheduler. An annotation remembers that, so that these pods still get nodes after an upgrade of the cluster. */}}
{{- define "drover.servesKubeScheduler" -}}
{{- $before := dig "metadata" "annotations" "drover.sh/serves-kube-scheduler" "" (lookup "apps/v1" "Deployment" .Values.namespace "drover-manager") -}}
{{- if and (or $before (include "drover.schedulerTooNew" .)) (not (include "drover.nodePools" .)) (not (include "drover.fence" .)) (not .Values.kueue.standalone) }}true{{ end -}}
{{- end -}}

{{/* drover.installs returns whether a component, such as "scheduler", is installed. */}}
{{- define "drover.installs" -}}
{{- $root := index . 0 -}}
{{- $name := index . 1 -}}
{{- if and (index $root.Values $name).enabled (not (and (eq $name "scheduler") (include "drover.schedulerTooNew" $root))) }}true{{ end -}}
{{- end -}}

{{/* drover.nodePools returns whether the autoscaler takes over Karpenter's NodePools. */}}
{{- define "drover.nodePools" -}}
{{- if and .Values.karpenter.enabled (not .Values.clusterapi.enabled) .Values.karpenter.nodePools.enabled }}true{{ end -}}
{{- end -}}

{{/* drover.fence returns whether karpenter/fence.yaml divides the pods between Drover and Karpenter. */}}
{{- define "drover.fence" -}}
{{- if and .Values.karpenter.enabled (not (include "drover.nodePools" .)) .Values.karpenter.fence }}true{{ end -}}
{{- end -}}

{{/* drover.installedConfig returns the configuration of the autoscaler that is installed; empty if Helm finds none. */}}
{{- define "drover.installedConfig" -}}
{{- dig "data" "autoscaler.yaml" "" (lookup "v1" "ConfigMap" .Values.namespace "drover-autoscaler-config") -}}
{{- end -}}

{{/* drover.standby returns whether the autoscaler has a standby. Shards take over from each other. */}}
{{- define "drover.standby" -}}
{{- with .Values.autoscaler }}{{ if and .enabled .standby (not .sharded) }}true{{ end }}{{ end -}}
{{- end -}}

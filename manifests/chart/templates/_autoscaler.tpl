{{/* What the values change in the autoscaler's workloads. Each template takes the root and a workload, and prints nothing. */}}

{{/* drover.addBucketAccess gives a pod what it needs to reach a bucket. */}}
{{- define "drover.addBucketAccess" -}}
{{- $values := (index . 0).Values.autoscaler -}}
{{- $template := (index . 1).spec.template -}}
{{- $_ := mustMerge $template.metadata.labels (default dict $values.podLabels) -}}
{{- with $values.serviceAccount.annotations -}}{{/* A pod gets its cloud identity when it is created. */}}
{{- $_ := set $template.metadata.annotations "drover.sh/identity" (toJson . | sha256sum) -}}
{{- end -}}
{{- with $values.credentials -}}
{{- $_ := set (first $template.spec.containers) "envFrom" (list (dict "secretRef" (dict "name" .))) -}}
{{- end -}}
{{- end -}}

{{- define "drover.completeAutoscaler" -}}
{{- $root := index . 0 -}}
{{- $workload := index . 1 -}}
{{- $values := $root.Values -}}
{{- $pod := $workload.spec.template.spec -}}
{{- $container := first $pod.containers -}}
{{- include "drover.addBucketAccess" . -}}
{{- if $values.autoscaler.sharded -}}
{{- /* Shards have stable names. With OrderedReady, an upgrade would not replace a pod that is not Ready. But it cannot change the policy. */ -}}
{{- $policy := dig "spec" "podManagementPolicy" "Parallel" (lookup "apps/v1" "StatefulSet" $values.namespace "drover-autoscaler") -}}
{{- $_ := set $workload "kind" "StatefulSet" -}}
{{- $_ := set $workload "spec" (merge (omit $workload.spec "strategy") (dict "serviceName" "drover-autoscaler" "podManagementPolicy" $policy)) -}}
{{- else -}}
{{- $init := pick (deepCopy $container) "image" "imagePullPolicy" "envFrom" "resources" "securityContext" "volumeMounts" -}}
{{- $args := list "state" "wait" (print "--namespace=" $values.namespace) -}}
{{- if $values.autoscaler.config.state }}{{ $args = append $args "--chosen" }}{{ end -}}
{{- $_ := set $pod "initContainers" (append (default list $pod.initContainers) (merge $init (dict "name" "wait-for-state" "args" $args "terminationMessagePolicy" "FallbackToLogsOnError"))) -}}
{{- /* A pod without a standby takes no Lease, so it has to end before the next one starts. */ -}}
{{- $wasAlone := not (dig "standby" "enabled" true (include "drover.installedConfig" $root | fromYaml)) -}}
{{- if or $wasAlone (not $values.autoscaler.standby) }}{{ $_ := set $workload.spec "strategy" (dict "type" "Recreate") }}{{ end -}}
{{- end -}}
{{- with $values.grpc.caConfigMap -}}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "provider-ca" "mountPath" "/etc/drover-provider-ca" "readOnly" true)) -}}
{{- $_ := set $pod "volumes" (append $pod.volumes (dict "name" "provider-ca" "configMap" (dict "name" .))) -}}
{{- end -}}
{{- if $values.karpenter.clusters -}}{{/* Without the Secret, the autoscaler still serves its own cluster. */}}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "clusters" "mountPath" "/etc/drover-clusters" "readOnly" true)) -}}
{{- $_ := set $pod "volumes" (append $pod.volumes (dict "name" "clusters" "secret" (dict "secretName" "drover-clusters" "optional" true))) -}}
{{- end -}}
{{- end -}}

{{/* The pod of a Job cannot change, so each upgrade and each other pod gets another name. */}}
{{- define "drover.completeMoveState" -}}
{{- $root := index . 0 -}}
{{- $job := index . 1 -}}
{{- $container := first $job.spec.template.spec.containers -}}
{{- include "drover.addBucketAccess" . -}}
{{- $_ := set $container "args" (append $container.args (print "--from=" (include "drover.movesFrom" $root))) -}}
{{- $suffix := list $root.Release.Revision $job.spec (include "drover.config" (list $root "autoscaler")) | toJson | sha256sum | trunc 8 -}}
{{- $_ := set $job.metadata "name" (print $job.metadata.name "-" $suffix) -}}
{{- end -}}

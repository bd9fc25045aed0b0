{{- /* Objects with pods, and their configurations. */}}
{{- $nodePools := include "drover.nodePools" . }}
{{- $workloads := dict
  "scheduler" (include "drover.installs" (list . "scheduler"))
  "manager" .Values.manager.enabled
  "autoscaler" .Values.autoscaler.enabled
  "coordinator" .Values.coordinator.enabled
  "certificates" (eq (include "drover.issuer" .) "SelfSigned")
  "uninstall" .Values.coordinator.enabled
  "give-back" $nodePools
  "remove-marks" .Values.manager.enabled
}}
{{- $programOfHook := dict "uninstall" "coordinator" "give-back" "autoscaler" "remove-marks" "manager" }}
{{- range $name, $enabled := $workloads }}
{{- $program := get $programOfHook $name | default $name }}
{{- $values := index $.Values $program }}
{{- if $enabled }}
{{- $workload := include "drover.file" (list $ (printf "workloads/%s.yaml" $name)) | fromYaml }}
{{- $template := $workload.spec.template }}
{{- $container := index $template.spec.containers 0 }}
{{- $_ := set $container "image" (printf "%sdrover-%s:%s" (ternary "" (print $.Values.image.registry "/") (empty $.Values.image.registry)) $program $.Values.image.tag) }}
{{- $_ := set $container "imagePullPolicy" $.Values.image.pullPolicy }}
{{- $_ := mustMergeOverwrite $container.resources (deepCopy $values.resources) }}
{{- if $.Capabilities.APIVersions.Has "security.openshift.io/v1" }}{{/* OpenShift assigns user ids to each namespace. */}}
{{- $_ := set $template.spec "securityContext" (omit $template.spec.securityContext "runAsUser" "runAsGroup" "fsGroup") }}
{{- end }}
{{- if $nodePools }}
{{- $placement := $.Files.Get "workloads/off_nodepools.yaml" | fromYaml }}
{{- if hasKey (default dict $.Values.pod.affinity) "nodeAffinity" }}{{ $_ := unset $placement "affinity" }}{{ end }}
{{- $_ := mustMergeOverwrite $template.spec $placement }}
{{- end }}
{{- $_ := mustMergeOverwrite $template.spec (deepCopy $.Values.pod) }}
{{- if hasKey $programOfHook $name }}
{{- $placement := $.Files.Get "workloads/hook_placement.yaml" | fromYaml }}
{{- $_ := set $template.spec "tolerations" (concat (default list $template.spec.tolerations) $placement.tolerations) }}
{{- $_ := mustMerge $template.spec (pick $placement "affinity") }}
{{- end }}
{{- if eq $name "manager" }}{{/* Only a running manager opens a closed node. */}}
{{- $_ := set $template.spec "tolerations" (append (default list $template.spec.tolerations) (dict "key" "fleet.lucy.sh/closed" "operator" "Exists")) }}
{{- end }}
{{- if eq $name "autoscaler" }}
{{- $_ := mustMerge $template.metadata.labels (default dict $values.podLabels) }}
{{- with dig "serviceAccount" "annotations" dict $values }}{{/* A pod gets its cloud identity when it is created. */}}
{{- $_ := set $template.metadata.annotations "drover.sh/identity" (toJson . | sha256sum) }}
{{- end }}
{{- $storage := include "drover.storage" $ }}
{{- if eq $storage "None" }}
{{- $_ := unset $workload.spec "volumeClaimTemplates" }}
{{- $_ := set $container "volumeMounts" (without $container.volumeMounts (dict "name" "state" "mountPath" "/var/lib/drover")) }}
{{- else if eq $storage "EmptyDir" }}
{{- $_ := unset $workload.spec "volumeClaimTemplates" }}
{{- $_ := set $template.spec "volumes" (append $template.spec.volumes (dict "name" "state" "emptyDir" dict)) }}
{{- else }}
{{- $_ := mustMergeOverwrite (index $workload.spec.volumeClaimTemplates 0).spec (deepCopy $values.volumeClaim) }}
{{- end }}
{{- with ($.Values.grpc).caConfigMap }}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "provider-ca" "mountPath" "/etc/drover-provider-ca" "readOnly" true)) }}
{{- $_ := set $template.spec "volumes" (append $template.spec.volumes (dict "name" "provider-ca" "configMap" (dict "name" .))) }}
{{- end }}
{{- if $.Values.karpenter.clusters }}{{/* Without the Secret, the autoscaler still serves its own cluster. */}}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "clusters" "mountPath" "/etc/drover-clusters" "readOnly" true)) }}
{{- $_ := set $template.spec "volumes" (append $template.spec.volumes (dict "name" "clusters" "secret" (dict "secretName" "drover-clusters" "optional" true))) }}
{{- end }}
{{- with $values.credentials }}
{{- $_ := set $container "envFrom" (list (dict "secretRef" (dict "name" .))) }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" $.Values.namespace "drover-autoscaler" }}{{/* An upgrade cannot change this field. */}}
{{- $_ := set $workload.spec "podManagementPolicy" .spec.podManagementPolicy }}
{{- end }}
{{- end }}
{{- if and (eq $name "certificates") $.Values.autoscaler.enabled }}
{{- $_ := set $container "args" (append $container.args (print "--cluster=" $.Values.clusterID)) }}
{{- if $.Values.kueue.dispatcher }}
{{- $_ := set $container "args" (append $container.args (print "--dispatcher=" $.Values.clusterID)) }}
{{- end }}
{{- end }}
{{- if eq $name "scheduler" }}
{{- $version := include "drover.schedulerVersion" $ }}
{{- if ne $version "1.36" }}{{/* That one is the image's entry point. */}}
{{- $_ := set $container "command" (list (print "/drover-scheduler-" $version)) }}
{{- end }}
{{- with include "drover.schedulerGates" $ }}
{{- $_ := set $container "args" (append $container.args (print "--feature-gates=" .)) }}
{{- end }}
{{- with include "drover.schedulerWarning" $ }}{{/* `helm template` prints no notes. */}}
{{- $_ := set $workload.metadata "annotations" (dict "drover.sh/warning" .) }}
{{- end }}
{{- end }}
{{- if and (eq $name "manager") (include "drover.servesKubeScheduler" $) }}
{{- $_ := set $workload.metadata "annotations" (dict "drover.sh/serves-kube-scheduler" "true") }}
{{- end }}
{{- if and (eq $name "manager") $.Values.kueue.dispatcher }}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "dispatcher-tls" "mountPath" "/etc/drover-dispatcher-tls" "readOnly" true)) }}
{{- $_ := set $template.spec "volumes" (append $template.spec.volumes (dict "name" "dispatcher-tls" "secret" (dict "secretName" "drover-dispatcher-tls"))) }}
{{- end }}
{{- if and (eq $name "uninstall") (or $.Values.crds.keep (not $.Values.crds.install)) }}
{{- $_ := set $container "args" (append $container.args (print "--namespace=" $.Values.namespace)) }}
{{- end }}
{{- if and (hasKey $values "config") (not (hasKey $programOfHook $name)) }}
{{- $config := include "drover.config" (list $ $name) }}
{{- $_ := set $workload.spec "replicas" $values.replicas }}
{{- if and (eq $name "autoscaler") $values.replicas (include "drover.standby" $) }}
{{- $_ := set $workload.spec "replicas" (add1 $values.replicas) }}
{{- end }}
{{- $_ := set $template.metadata.annotations "drover.sh/config" (sha256sum $config) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: drover-{{ $name }}-config
  namespace: {{ $.Values.namespace }}
  labels:
    app.kubernetes.io/part-of: drover
data:
  {{ $name }}.yaml: |
    {{- $config | nindent 4 }}
{{- end }}
---
{{ toYaml $workload }}
{{- end }}
{{- end }}
{{- if .Values.autoscaler.enabled }}
---
# The autoscaler reloads this file when it changes.
apiVersion: v1
kind: ConfigMap
metadata:
  name: drover-autoscaler-offerings
  namespace: {{ .Values.namespace }}
  labels:
    app.kubernetes.io/part-of: drover
data:
  offerings.yaml: |
    apiVersion: config.drover.sh/v1alpha1
    kind: OfferingList
    offerings:
    {{- ternary .Values.autoscaler.offerings (dig "nodePools" "instanceTypes" list .Values.karpenter) (empty $nodePools) | toYaml | nindent 4 }}
{{- end }}

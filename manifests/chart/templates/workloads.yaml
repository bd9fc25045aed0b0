{{- include "drover.applyStandalone" . }}
{{- /* Objects with pods, and their configurations. */}}
{{- $nodePools := include "drover.nodePools" . }}
{{- $workloads := dict
  "scheduler" (include "drover.installs" (list . "scheduler"))
  "manager" .Values.manager.enabled
  "autoscaler" .Values.autoscaler.enabled
  "move-state" (include "drover.movesFrom" .)
  "coordinator" .Values.coordinator.enabled
  "certificates" (eq (include "drover.issuer" .) "SelfSigned")
  "uninstall" (include "drover.needsUninstall" .)
}}
{{- $programOfJob := dict "uninstall" "manager" "move-state" "autoscaler" }}
{{- range $name, $enabled := $workloads }}
{{- $program := get $programOfJob $name | default $name }}
{{- $values := index $.Values $program }}
{{- if $enabled }}
{{- $workload := include "drover.file" (list $ (printf "workloads/%s.yaml" $name)) | fromYaml }}
{{- $template := $workload.spec.template }}
{{- $container := index $template.spec.containers 0 }}
{{- $_ := set $container "image" (printf "%sdrover-%s:%s" (ternary "" (print $.Values.image.registry "/") (empty $.Values.image.registry)) $program (include "drover.imageTag" $)) }}
{{- $_ := set $container "imagePullPolicy" $.Values.image.pullPolicy }}
{{- $_ := mustMergeOverwrite $container.resources (deepCopy $values.resources) }}
{{- if $.Capabilities.APIVersions.Has "security.openshift.io/v1" }}{{/* OpenShift assigns user ids to each namespace. */}}
{{- $_ := set $template.spec "securityContext" (omit $template.spec.securityContext "runAsUser" "runAsGroup" "fsGroup") }}
{{- end }}
{{- $_ := mustMerge $template.spec ($.Files.Get "workloads/placement.yaml" | fromYaml) }}
{{- if $nodePools }}
{{- $placement := $.Files.Get "workloads/off_nodepools.yaml" | fromYaml }}
{{- if hasKey (default dict $.Values.pod.affinity) "nodeAffinity" }}{{ $_ := unset $placement "affinity" }}{{ end }}
{{- $_ := mustMergeOverwrite $template.spec $placement }}
{{- end }}
{{- $_ := mustMergeOverwrite $template.spec (deepCopy $.Values.pod) }}
{{- if eq $name "uninstall" }}
{{- $placement := $.Files.Get "workloads/hook_placement.yaml" | fromYaml }}
{{- $_ := set $template.spec "tolerations" (concat (default list $template.spec.tolerations) $placement.tolerations) }}
{{- end }}
{{- if eq $name "manager" }}{{/* Only a running manager opens a closed node. */}}
{{- $_ := set $template.spec "tolerations" (append (default list $template.spec.tolerations) (dict "key" "fleet.lucy.sh/closed" "operator" "Exists")) }}
{{- end }}
{{- if eq $name "autoscaler" }}{{ include "drover.completeAutoscaler" (list $ $workload) }}{{ end }}
{{- if eq $name "move-state" }}{{ include "drover.completeMoveState" (list $ $workload) }}{{ end }}
{{- if and (eq $name "certificates") $.Values.autoscaler.enabled }}
{{- $_ := set $container "args" (append $container.args (print "--cluster=" $.Values.clusterID)) }}
{{- if $.Values.kueue.dispatcher }}
{{- $_ := set $container "args" (append $container.args (print "--dispatcher=" $.Values.clusterID)) }}
{{- end }}
{{- else if eq $name "certificates" }}
{{- $_ := set $container "args" (append $container.args (print "--servers=" (include "drover.webhookServers" $))) }}
{{- end }}
{{- if eq $name "scheduler" }}
{{- if include "drover.bindingWebhook" $ }}{{ include "drover.addBindingWebhook" (list $ $template.spec) }}{{ end }}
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
{{- if and (eq $name "manager") $.Values.kueue.standalone }}
{{- include "drover.removeTLSVolume" $template.spec }}
{{- $_ := set $template.metadata.annotations "drover.sh/kueue-standalone" "true" }}{{/* for kubectl drover */}}
{{- end }}
{{- if and (eq $name "manager") $.Values.kueue.dispatcher }}
{{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "dispatcher-tls" "mountPath" "/etc/drover-dispatcher-tls" "readOnly" true)) }}
{{- $_ := set $template.spec "volumes" (append $template.spec.volumes (dict "name" "dispatcher-tls" "secret" (dict "secretName" "drover-dispatcher-tls"))) }}
{{- end }}
{{- if eq $name "uninstall" }}{{ include "drover.completeUninstall" (list $ $workload) }}{{ end }}
{{- if and (hasKey $values "config") (eq $name $program) }}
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
    {{- include "drover.offerings" . | nindent 6 }}
{{- end }}

{{/* Decisions about drover-scheduler that depend on the version and the APIs of the cluster. */}}

{{/* drover.coscheduling returns whether the value or a profile of the user enables the plugin Coscheduling, which only the scheduler for 1.36 has. */}}
{{- define "drover.coscheduling" -}}
{{- $found := (.Values.coscheduling).enabled -}}
{{- range .Values.scheduler.config.profiles -}}
{{- range .plugins }}{{ range (default dict .).enabled }}{{ if eq (toString .name) "Coscheduling" }}{{ $found = true }}{{ end }}{{ end }}{{ end -}}
{{- end -}}
{{- if $found }}true{{ end -}}
{{- end -}}

{{/* drover.bindingWebhook returns whether the scheduler checks the bindings of other schedulers. */}}
{{- define "drover.bindingWebhook" -}}
{{- if and (include "drover.installs" (list . "scheduler")) (dig "bindingWebhook" true .Values.scheduler) }}true{{ end -}}
{{- end -}}

{{/* drover.bindingWebhookFile is drover.file for a file with the webhook's port. In the host's network, the kubelet has the usual one. */}}
{{- define "drover.bindingWebhookFile" -}}
{{- $port := ternary "10280" "10250" (not (empty ((index . 0).Values.pod).hostNetwork)) -}}
{{- regexReplaceAll "([pP]ort: |address=:)10250" (include "drover.file" .) (print "${1}" $port) -}}
{{- end -}}

{{/* drover.addBindingWebhook adds workloads/scheduler_webhook.yaml to the spec of the scheduler's pod. It prints nothing. */}}
{{- define "drover.addBindingWebhook" -}}
{{- $added := include "drover.bindingWebhookFile" (list (index . 0) "workloads/scheduler_webhook.yaml") | fromYaml -}}
{{- $pod := index . 1 -}}
{{- $container := index $pod.containers 0 -}}
{{- range $field, $items := $added.container }}{{ $_ := set $container $field (concat (default list (get $container $field)) $items) }}{{ end -}}
{{- $_ := set $pod "volumes" (concat $pod.volumes $added.volumes) -}}
{{- end -}}

{{/* drover.addCoscheduling adds config/coscheduling.yaml to one of the chart's profiles. It prints nothing. */}}
{{- define "drover.addCoscheduling" -}}
{{- $added := (index . 0).Files.Get "config/coscheduling.yaml" | fromYaml -}}
{{- $profile := index . 1 -}}
{{- $_ := set $profile.plugins "queueSort" $added.queueSort -}}
{{- $_ := set $profile "pluginConfig" (concat $profile.pluginConfig $added.pluginConfig) -}}
{{- if eq $profile.schedulerName "drover-scheduler" -}}
{{- range $point := $added.extensionPoints -}}
{{- $set := default dict (get $profile.plugins $point) -}}
{{- $_ := set $set "enabled" (append (default list $set.enabled) (dict "name" "Coscheduling")) -}}
{{- $_ := set $profile.plugins $point $set -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* drover.schedulerVersion returns the minor version of Kubernetes whose scheduler runs. */}}
{{- define "drover.schedulerVersion" -}}
{{- $choice := toString (dig "version" "Auto" .Values.scheduler) -}}
{{- if ne $choice "Auto" -}}
{{ $choice }}
{{- else if or (semverCompare "<1.37.0-0" .Capabilities.KubeVersion.Version) (include "drover.coscheduling" .) -}}
1.36
{{- else -}}
1.37
{{- end -}}
{{- end -}}

{{/* drover.setGroupPlugins changes the plugins of a profile. From 1.37 on, a profile with CapacityRequest also needs it at an extension point
that 1.36 does not know. It prints nothing. */}}
{{- define "drover.setGroupPlugins" -}}
{{- $root := index . 0 -}}
{{- $plugins := index . 1 -}}
{{- $enabled := toJson (list ($plugins.postFilter).enabled ($plugins.multiPoint).enabled) -}}
{{- $disabled := toJson (list ($plugins.postFilter).disabled ($plugins.multiPoint).disabled) -}}
{{- if eq (include "drover.schedulerVersion" $root) "1.36" -}}
{{- $_ := unset $plugins "podGroupPostFilter" -}}
{{- else if and (contains "\"CapacityRequest\"" $enabled) (not (hasKey $plugins "podGroupPostFilter")) -}}
{{- $set := ($root.Files.Get "config/podgroups.yaml" | fromYaml).podGroupPostFilter -}}
{{- if and (regexMatch `"(DefaultPreemption|\*)"` $disabled) (not (contains "\"DefaultPreemption\"" $enabled)) -}}
{{- $_ := set $set "enabled" (without $set.enabled (dict "name" "DefaultPreemption")) -}}
{{- end -}}
{{- $_ := set $plugins "podGroupPostFilter" $set -}}
{{- end -}}
{{- end -}}

{{/* drover.podGroups returns the version of the scheduler that reads the cluster's own PodGroups; empty if Helm finds no such API. */}}
{{- define "drover.podGroups" -}}
{{- range $version, $api := dict "1.36" "scheduling.k8s.io/v1alpha2" "1.37" "scheduling.k8s.io/v1beta1" -}}
{{- if $.Capabilities.APIVersions.Has (print $api "/PodGroup") }}{{ $version }}{{ break }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* drover.schedulerGates returns the value of --feature-gates. The scheduler adds the gates for gangs and topology, and turns off those
whose API it cannot list. It does so only at its start: a change of GenericWorkload here restarts it. */}}
{{- define "drover.schedulerGates" -}}
{{- $version := include "drover.schedulerVersion" . -}}
{{- $gates := deepCopy (default dict .Values.scheduler.featureGates) -}}
{{- if and (eq (include "drover.podGroups" .) $version) (not (hasKey $gates "GenericWorkload")) -}}
{{- $_ := set $gates "GenericWorkload" true -}}
{{- end -}}
{{- if ne $version "1.36" -}}{{/* These are now part of GenericWorkload, and an unknown gate stops the scheduler. */}}
{{- if and (eq (toString $gates.GangScheduling) "false") (not (hasKey .Values.scheduler.featureGates "GenericWorkload")) -}}
{{- fail "scheduler.featureGates.GangScheduling: false: has no effect from 1.37 on. Remove it, or set scheduler.featureGates.GenericWorkload=false" -}}
{{- end -}}
{{- $gates = omit $gates "GangScheduling" "WorkloadAwarePreemption" -}}
{{- end -}}
{{- $pairs := list -}}
{{- range $name, $on := $gates }}{{ $pairs = append $pairs (printf "%s=%t" $name $on) }}{{ end -}}
{{- join "," $pairs -}}
{{- end -}}

{{/* drover.schedulerWarning returns a warning if drover-scheduler is older than the cluster. It is installed anyway, because pods that name
it would stay pending without it. */}}
{{- define "drover.schedulerWarning" -}}
{{- $version := include "drover.schedulerVersion" . -}}
{{- $cluster := .Capabilities.KubeVersion.Version -}}
{{- $apis := .Capabilities.APIVersions -}}
{{- $behind := sub (semver $cluster).Minor (semver $version).Minor -}}
{{- if not .Values.scheduler.enabled -}}
{{- else if gt $behind 1 -}}
drover-scheduler {{ $version }} supports Kubernetes {{ $version }} and the next version, and this is {{ $cluster }}. See docs/install.md.
{{- else if and (eq $behind 1) (eq $version "1.36") -}}
drover-scheduler stays at 1.36{{ if include "drover.coscheduling" . }} for Coscheduling{{ end }}, so it ignores the PodGroups and DeviceTaintRules of Kubernetes {{ $cluster }}. See docs/install.md.
{{- else if and ($apis.Has "scheduling.k8s.io/v1beta1/CompositePodGroup") (not ($apis.Has "scheduling.k8s.io/v1alpha3/CompositePodGroup")) -}}
drover-scheduler {{ $version }} ignores CompositePodGroups unless the cluster also serves scheduling.k8s.io/v1alpha3.
{{- end -}}
{{- end -}}

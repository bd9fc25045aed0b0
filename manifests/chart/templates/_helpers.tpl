{{/* drover.file returns a file of the chart, with the namespace and the cluster's id in the values. */}}
{{- define "drover.file" -}}
{{- $root := index . 0 -}}
{{- /* The namespace may contain "cluster-1", so it is inserted last. */ -}}
{{- $root.Files.Get (index . 1) | replace "fleet-system" "\x00" | replace "cluster-1" $root.Values.clusterID | replace "\x00" $root.Values.namespace | trimPrefix "---\n" -}}
{{- end -}}

{{/* drover.issuer returns the issuer of certificates for the webhooks, the autoscaler and the manager in the autoscaler's cluster. Managers in other
clusters get theirs from the autoscaler's cluster. The scheduler runs without a certificate, so a release does not fail only for that one. */}}
{{- define "drover.issuer" -}}
{{- $issuer := .Values.certificates.issuer -}}
{{- $isMissing := and (eq $issuer "CertManager") (not (.Capabilities.APIVersions.Has "cert-manager.io/v1")) -}}
{{- $forScheduler := and (include "drover.bindingWebhook" .) (not $isMissing) -}}
{{- if or .Values.autoscaler.enabled .Values.coordinator.enabled $forScheduler }}{{ $issuer }}{{ else }}None{{ end -}}
{{- end -}}

{{/* drover.webhookServers returns the programs that serve a webhook, separated by commas. Without the autoscaler, only they get certificates. */}}
{{- define "drover.webhookServers" -}}
{{- $programs := list -}}
{{- if .Values.coordinator.enabled }}{{ $programs = append $programs "drover-coordinator" }}{{ end -}}
{{- if include "drover.bindingWebhook" . }}{{ $programs = append $programs "drover-scheduler" }}{{ end -}}
{{- join "," $programs -}}
{{- end -}}

{{/* drover.webhookCertificatesRole returns the role of drover-certificates for a release without the autoscaler. It lacks the manager's Secret,
which is then the cluster's identity in a fleet. */}}
{{- define "drover.webhookCertificatesRole" -}}
{{- $secrets := list "drover-ca" -}}
{{- range splitList "," (include "drover.webhookServers" .) }}{{ $secrets = append $secrets (print . "-tls") }}{{ end -}}
{{- $role := include "drover.file" (list . "certificates/role.yaml") | fromYaml -}}
{{- range $role.rules }}{{ if .resourceNames }}{{ $_ := set . "resourceNames" $secrets }}{{ end }}{{ end -}}
{{- toYaml $role -}}
{{- end -}}

{{/* drover.config returns a component's configuration: the file of the chart, overridden by other values, and these by the component's `config`. */}}
{{- define "drover.config" -}}
{{- $root := index . 0 -}}
{{- $name := index . 1 -}}
{{- $values := $root.Values -}}
{{- $text := include "drover.file" (list $root (printf "config/%s.yaml" $name)) -}}
{{- if and (eq $name "scheduler") $values.vnaffinity.enabled -}}
{{- $text = print $text "\n" (include "drover.file" (list $root "config/vnaffinity.yaml")) -}}
{{- end -}}
{{- $config := fromYaml $text -}}
{{- if ($values.coscheduling).enabled }}{{ range $config.profiles }}{{ include "drover.addCoscheduling" (list $root .) }}{{ end }}{{ end -}}
{{- if eq $name "manager" -}}
{{- $_ := set $config "kueue" (dict "enabled" (or $values.kueue.enabled (not (empty $values.kueue.dispatcher)))) -}}
{{- if $values.kueue.dispatcher -}}
{{- /* The dispatcher calls the same autoscaler as the manager, with another certificate. */ -}}
{{- $tls := mustMergeOverwrite (deepCopy $config.autoscaler.tls) (dig "autoscaler" "tls" dict $values.manager.config) -}}
{{- if not $tls.insecure -}}
{{- $_ := mustMergeOverwrite $tls (dict "certFile" "/etc/drover-dispatcher-tls/tls.crt" "keyFile" "/etc/drover-dispatcher-tls/tls.key") -}}
{{- end -}}
{{- $_ := set $config.kueue "dispatcher" (dict "enabled" true "tls" $tls) -}}
{{- end -}}
{{- $_ := set $config "sharding" (dict "enabled" $values.manager.sharded) -}}
{{- if $values.kueue.standalone -}}
{{- $_ := set $config.kueue "standalone" true -}}
{{- $config = omit $config "autoscaler" "backstop" "nodePoolFallback" -}}
{{- else if include "drover.nodePools" $root -}}
{{- $_ := set $config.backstop "schedulerNames" list -}}{{/* all schedulers, as for Karpenter */}}
{{- else if include "drover.servesKubeScheduler" $root -}}
{{- $_ := set $config.backstop "schedulerNames" (list "default-scheduler" "drover-scheduler") -}}
{{- end -}}
{{- end -}}
{{- if eq $name "autoscaler" -}}
{{- $_ := set $config "sharding" (dict "enabled" $values.autoscaler.sharded) -}}
{{- $_ := set $config "standby" (dict "enabled" (not (empty (include "drover.standby" $root)))) -}}
{{- include "drover.setProvider" (list $root $config) -}}
{{- end -}}
{{- with $values.tracing.endpoint -}}
{{- $tracing := dict "endpoint" . "samplingRatePerMillion" (int $values.tracing.samplingRatePerMillion) -}}
{{- if eq $name "manager" }}{{ $_ := set $config "tracing" $tracing }}{{ end -}}
{{- if eq $name "autoscaler" }}{{ $_ := set $config "tracing" (pick $tracing "endpoint") }}{{ end -}}
{{- range $config.profiles }}{{ range .pluginConfig }}{{ if eq .name "CapacityRequest" }}{{ $_ := set .args "tracing" $tracing }}{{ end }}{{ end }}{{ end -}}
{{- end -}}
{{- if has $name (list "manager" "coordinator") }}{{ $_ := set $config "namespace" $values.namespace }}{{ end -}}
{{- $config = mustMergeOverwrite $config (deepCopy (index $values $name).config) -}}
{{- if eq $name "autoscaler" }}{{ include "drover.completeAutoscalerConfig" (list $root $config) }}{{ end -}}
{{- if eq $name "scheduler" }}{{ range $config.profiles }}{{ include "drover.setGroupPlugins" (list $root (default dict .plugins)) }}{{ end }}{{ end -}}
{{- toYaml $config -}}
{{- end -}}

{{/* drover.completeAutoscalerConfig changes the autoscaler's configuration after the user's `config` is merged into it. It prints nothing. */}}
{{- define "drover.completeAutoscalerConfig" -}}
{{- $root := index . 0 -}}
{{- $config := index . 1 -}}
{{- $values := $root.Values -}}
{{- $providers := default dict $config.provider -}}
{{- range $name, $section := $providers }}{{ if kindIs "invalid" $section }}{{ $_ := unset $providers $name }}{{ end }}{{ end -}}
{{- if gt (len $providers) 1 }}{{ $_ := unset $providers "none" }}{{ end -}}
{{- with $providers.karpenter }}{{ include "drover.addClusters" (list $root .) }}{{ end -}}
{{- if hasPrefix "file:" (toString $config.previousState) }}{{ $_ := unset $config "previousState" }}{{ end -}}{{/* a Job makes that move */}}
{{- if $values.kueue.dispatcher -}}
{{- /* The release's dispatcher gets the right for all clusters, unless `config` has an entry for it. */ -}}
{{- $listed := false -}}
{{- range $config.dispatchers }}{{ if eq (toString .name) $values.clusterID }}{{ $listed = true }}{{ end }}{{ end -}}
{{- if not $listed }}{{ $_ := set $config "dispatchers" (append (default list $config.dispatchers) (dict "name" $values.clusterID)) }}{{ end -}}
{{- end -}}
{{- end -}}

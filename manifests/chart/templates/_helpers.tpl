{{/* drover.file returns a file of the chart, with the namespace and the cluster's id in the values. */}}
{{- define "drover.file" -}}
{{- $root := index . 0 -}}
{{- /* The namespace may contain "cluster-1", so it is inserted last. */ -}}
{{- $root.Files.Get (index . 1) | replace "fleet-system" "\x00" | replace "cluster-1" $root.Values.clusterID | replace "\x00" $root.Values.namespace | trimPrefix "---\n" -}}
{{- end -}}

{{/* drover.issuer returns the issuer of certificates for the coordinator, the autoscaler and the manager in the autoscaler's cluster. Managers in other
clusters get theirs from the autoscaler's cluster. */}}
{{- define "drover.issuer" -}}
{{- if or .Values.autoscaler.enabled .Values.coordinator.enabled }}{{ .Values.certificates.issuer }}{{ else }}None{{ end -}}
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
{{- if include "drover.nodePools" $root -}}
{{- $_ := set $config.backstop "schedulerNames" list -}}{{/* all schedulers, as for Karpenter */}}
{{- else if include "drover.servesKubeScheduler" $root -}}
{{- $_ := set $config.backstop "schedulerNames" (list "default-scheduler" "drover-scheduler") -}}
{{- end -}}
{{- end -}}
{{- if eq $name "autoscaler" -}}
{{- $_ := set $config "sharding" (dict "enabled" $values.autoscaler.sharded) -}}
{{- if include "drover.standby" $root -}}
{{- $_ := set $config "standby" (dict "enabled" true) -}}
{{- $_ := set $config "state" (printf "kubernetes://%s/autoscaler" $values.namespace) -}}
{{- end -}}
{{- $file := $config.provider.kwok.offeringsFile -}}
{{- if ($values.grpc).address -}}
{{- if or $values.karpenter.enabled $values.clusterapi.enabled -}}
{{- fail (printf "grpc.address %q: must be empty with karpenter.enabled or clusterapi.enabled" $values.grpc.address) -}}
{{- end -}}
{{- $tls := pick $config.tls "certFile" "keyFile" -}}
{{- $_ := set $tls "caFile" (ternary $config.tls.clientCAFile "/etc/drover-provider-ca/ca.crt" (empty $values.grpc.caConfigMap)) -}}
{{- $_ := set $config "provider" (dict "grpc" (dict "address" $values.grpc.address "tls" $tls)) -}}
{{- else if $values.clusterapi.enabled -}}
{{- $_ := set $config "provider" (dict "clusterapi" (dict "offeringsFile" $file "clusters" $values.clusterapi.clusters)) -}}
{{- else if include "drover.nodePools" $root -}}
{{- $_ := set $config "policy" (dict "secondNode" true) -}}
{{- $pools := omit $values.karpenter.nodePools "enabled" "instanceTypes" -}}
{{- $_ := set $pools "namespace" (default "kube-system" $pools.namespace) -}}
{{- /* The Lease has to outlast three roll-ups. Helm parses a duration only as the change of a date. */ -}}
{{- $period := toDate "2006 MST" "1970 UTC" | dateModify (dig "rollUp" "period" "0s" $values.manager.config | toString) | unixEpoch -}}
{{- $_ := set $pools "fallback" (dict "namespace" $values.namespace "after" (printf "%ds" (max 60 (mul 3 $period)))) -}}
{{- /* Helm's --set passes a fraction as a string. */ -}}
{{- with $pools.vmMemoryOverheadPercent }}{{ $_ := set $pools "vmMemoryOverheadPercent" (float64 .) }}{{ end -}}
{{- $karpenter := dict "cluster" $values.clusterID "nodePools" $pools -}}
{{- if $values.karpenter.nodePools.instanceTypes }}{{ $_ := set $karpenter "offeringsFile" $file }}{{ end -}}
{{- $_ := set $config "provider" (dict "karpenter" $karpenter) -}}
{{- else if $values.karpenter.enabled -}}
{{- $karpenter := dict "cluster" $values.clusterID "offeringsFile" $file -}}
{{- range $field, $value := pick $values.karpenter "nodeClass" "startupTaints" "terminationGracePeriod" -}}
{{- if $value }}{{ $_ := set $karpenter $field $value }}{{ end -}}
{{- end -}}
{{- $_ := set $config "provider" (dict "karpenter" $karpenter) -}}
{{- end -}}
{{- end -}}
{{- with $values.tracing.endpoint -}}
{{- $tracing := dict "endpoint" . "samplingRatePerMillion" (int $values.tracing.samplingRatePerMillion) -}}
{{- if eq $name "manager" }}{{ $_ := set $config "tracing" $tracing }}{{ end -}}
{{- if eq $name "autoscaler" }}{{ $_ := set $config "tracing" (pick $tracing "endpoint") }}{{ end -}}
{{- range $config.profiles }}{{ range .pluginConfig }}{{ if eq .name "CapacityRequest" }}{{ $_ := set .args "tracing" $tracing }}{{ end }}{{ end }}{{ end -}}
{{- end -}}
{{- if has $name (list "manager" "coordinator") }}{{ $_ := set $config "namespace" $values.namespace }}{{ end -}}
{{- $config = mustMergeOverwrite $config (deepCopy (index $values $name).config) -}}
{{- if include "drover.requestsOnly" $root -}}
{{- if eq $name "manager" }}{{ $_ := set $config "demand" "RequestsOnly" }}{{ end -}}
{{- range $config.profiles }}{{ include "drover.setRequestsOnly" . }}{{ end -}}
{{- end -}}
{{- if and (eq $name "autoscaler") $config.provider.karpenter }}{{ include "drover.addClusters" (list $root $config.provider.karpenter) }}{{ end -}}
{{- if eq $name "scheduler" }}{{ range $config.profiles }}{{ include "drover.setGroupPlugins" (list $root (default dict .plugins)) }}{{ end }}{{ end -}}
{{- if and (eq $name "autoscaler") $values.kueue.dispatcher -}}
{{- /* The release's dispatcher gets the right for all clusters, unless `config` has an entry for it. */ -}}
{{- $listed := false -}}
{{- range $config.dispatchers }}{{ if eq (toString .name) $values.clusterID }}{{ $listed = true }}{{ end }}{{ end -}}
{{- if not $listed }}{{ $_ := set $config "dispatchers" (append (default list $config.dispatchers) (dict "name" $values.clusterID)) }}{{ end -}}
{{- end -}}
{{- toYaml $config -}}
{{- end -}}

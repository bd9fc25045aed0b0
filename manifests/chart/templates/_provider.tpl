{{/* The autoscaler's provider. */}}

{{/* drover.setProvider sets the provider that the values select in the autoscaler's configuration. It prints nothing. */}}
{{- define "drover.setProvider" -}}
{{- $root := index . 0 -}}
{{- $config := index . 1 -}}
{{- $values := $root.Values -}}
{{- $file := $config.provider.none.offeringsFile -}}
{{- if $values.kwok.enabled -}}
{{- $_ := set $config "provider" (dict "kwok" (include "drover.file" (list $root "config/kwok.yaml") | fromYaml)) -}}
{{- else if $values.grpc.address -}}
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

{{/* drover.providersOf returns the names of the providers in the text of an autoscaler's configuration. A valid one has one. */}}
{{- define "drover.providersOf" -}}
{{- $names := list -}}
{{- range $name, $section := (fromYaml .).provider }}{{ if not (kindIs "invalid" $section) }}{{ $names = append $names $name }}{{ end }}{{ end -}}
{{- join " and " $names -}}
{{- end -}}

{{/* drover.provider returns the name of the provider, such as "karpenter" or "none". It is empty without an autoscaler. */}}
{{- define "drover.provider" -}}
{{- if .Values.autoscaler.enabled }}{{ include "drover.providersOf" (include "drover.config" (list . "autoscaler")) }}{{ end -}}
{{- end -}}

{{- define "drover.check.provider" }}
{{- $values := .Values }}
{{- $provider := include "drover.provider" . }}
{{- if and $values.grpc.address (or $values.karpenter.enabled $values.clusterapi.enabled) }}
{{- fail (printf "grpc.address %q: must be empty with karpenter.enabled or clusterapi.enabled" $values.grpc.address) }}
{{- end }}
{{- if and $values.kwok.enabled (or $values.karpenter.enabled $values.clusterapi.enabled $values.grpc.address (not $values.autoscaler.enabled)) }}
{{- fail "kwok.enabled: must be false with karpenter.enabled, clusterapi.enabled or grpc.address, and where autoscaler.enabled is false" }}
{{- end }}
{{- if and (contains "kwok" $provider) (not $values.kwok.enabled) }}
{{- fail "autoscaler.config.provider.kwok: must not be set where kwok.enabled is false. For simulated nodes, set kwok.enabled=true" }}
{{- end }}
{{- if contains " and " $provider }}
{{- fail (printf "autoscaler.config.provider: these values select the providers %s: must be one" $provider) }}
{{- end }}
{{- /* Only an upgrade that changes the provider lists the Nodes. With NodePools, drover.check.karpenter has named the steps. */}}
{{- $installed := include "drover.providersOf" (include "drover.installedConfig" .) }}
{{- if and $provider (not (has $installed (list "" "none" $provider))) }}
{{- $launched := list }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- $ofInstalled := or (ne $installed "kwok") (hasPrefix "kwok://" (dig "spec" "providerID" "" .)) }}{{/* real Nodes must get their provider back */}}
{{- if and $ofInstalled (hasKey (default dict .metadata.labels) "fleet.lucy.sh/provisioned") }}{{ $launched = append $launched .metadata.name }}{{ end }}
{{- end }}
{{- with $launched }}
{{- $value := get (dict "grpc" "grpc.address") $installed | default (print $installed ".enabled=true") }}
{{- fail (printf "%s: required while the provider %s has Nodes (%d, such as %s): with the provider %s, nothing would remove them. If an upgrade has lost your values, add --reset-then-reuse-values. To change the provider, first delete the pods of these Nodes, and wait until `kubectl get nodes -l fleet.lucy.sh/provisioned` is empty" $value $installed (len .) (first .) $provider) }}
{{- end }}
{{- end }}
{{- end }}

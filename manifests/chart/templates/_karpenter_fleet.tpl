{{/* drover.servedFromElsewhere returns whether the autoscaler of another cluster launches nodes with this cluster's Karpenter. */}}
{{- define "drover.servedFromElsewhere" -}}
{{- if and .Values.karpenter.enabled (not .Values.autoscaler.enabled) }}true{{ end -}}
{{- end -}}

{{- define "drover.metricsService" }}{{ dig "metricsService" "karpenter" .Values.karpenter }}{{ end -}}

{{/* drover.addClusters adds the further clusters to the configuration of the provider karpenter. They get this cluster's settings for
NodePools, except the names, and then their own. */}}
{{- define "drover.addClusters" -}}
{{- $root := index . 0 -}}
{{- $provider := index . 1 -}}
{{- range $root.Values.karpenter.clusters -}}
{{- $cluster := mustMergeOverwrite (dict "kubeconfig" (print "/etc/drover-clusters/" .id)) (deepCopy .) -}}
{{- with $provider.nodePools -}}
{{- $common := dict "nodePools" (omit (deepCopy .) "names") "metricsService" (include "drover.metricsService" $root) -}}
{{- $cluster = mustMergeOverwrite $common $cluster -}}
{{- end -}}
{{- $_ := set $provider "clusters" (append (default list $provider.clusters) $cluster) -}}
{{- end -}}
{{- with $root.Values.karpenter.reservations }}{{ $_ := set $provider "reservations" . }}{{ end -}}
{{- end -}}

{{- define "drover.check.fleet" }}
{{- $values := .Values.karpenter }}
{{- $nodePools := include "drover.nodePools" . }}
{{- if and $values.clusters (not (and $values.enabled .Values.autoscaler.enabled)) }}
{{- fail "karpenter.clusters: must be empty unless karpenter.enabled and autoscaler.enabled are true: list the clusters where the autoscaler runs" }}
{{- end }}
{{- if and $values.reservations (not (and $values.clusters $nodePools)) }}
{{- fail "karpenter.reservations: has no effect without karpenter.clusters and karpenter.nodePools.enabled" }}
{{- end }}
{{- $ids := list .Values.clusterID }}
{{- range $i, $cluster := $values.clusters }}
{{- if has .id $ids }}
{{- fail (printf "karpenter.clusters[%d].id: %s: must differ from clusterID and from the other ids" $i .id) }}
{{- end }}
{{- $ids = append $ids .id }}
{{- range $name, $_ := ternary (pick . "nodePools") (pick . "nodeClass" "startupTaints") (empty $nodePools) }}
{{- fail (printf "karpenter.clusters[%d].%s: must not be set where karpenter.nodePools.enabled is %t" $i $name (not (empty $nodePools))) }}
{{- end }}
{{- end }}
{{- if include "drover.servedFromElsewhere" . }}
{{- $pools := default dict $values.nodePools }}
{{- $ofAutoscaler := dict "nodePools.names" $pools.names "nodePools.reservedENIs" $pools.reservedENIs "nodePools.instanceTypes" $pools.instanceTypes
  "startupTaints" $values.startupTaints "terminationGracePeriod" $values.terminationGracePeriod }}
{{- if ne $values.nodeClass.name "default" }}{{ $_ := set $ofAutoscaler "nodeClass.name" $values.nodeClass.name }}{{ end }}
{{- range $name, $value := $ofAutoscaler }}
{{- if $value }}
{{- fail (printf "karpenter.%s: %s: has no effect where autoscaler.enabled is false: set it where the autoscaler runs, see docs/karpenter.md#several-clusters" $name (toJson $value)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The offerings file. */}}

{{/* drover.offerings returns the list of offerings as YAML. Simulated ones get the taint that keeps ordinary pods off their nodes. */}}
{{- define "drover.offerings" -}}
{{- $offerings := deepCopy .Values.autoscaler.offerings -}}
{{- if include "drover.nodePools" . -}}
{{- $offerings = .Values.karpenter.nodePools.instanceTypes -}}
{{- else if .Values.kwok.enabled -}}
{{- $offerings = $offerings | default (.Files.Get "config/example-offerings.yaml" | fromYaml).offerings -}}
{{- range $offerings -}}
{{- $taint := dict "key" "drover.sh/simulated" "value" "true" "effect" "NoSchedule" -}}
{{- if hasKey . "resources" }}{{ $taint = "drover.sh/simulated=true:NoSchedule" }}{{ end -}}{{/* the earlier form */}}
{{- $_ := set . "taints" (append (default list .taints) $taint | uniq) -}}
{{- end -}}
{{- end -}}
{{- toYaml $offerings -}}
{{- end -}}

{{/* Refuses what the autoscaler would refuse, as far as values.schema.json cannot express it. */}}
{{- define "drover.check.offerings" }}
{{- $values := .Values }}
{{- $readsFile := or $values.clusterapi.enabled (and $values.karpenter.enabled (not (include "drover.nodePools" .))) }}
{{- if and $values.autoscaler.enabled $readsFile (not $values.autoscaler.offerings) }}
{{- fail "autoscaler.offerings: required with clusterapi.enabled, and with karpenter.enabled unless karpenter.nodePools.enabled is true: the kinds of nodes to launch, see docs/providers.md" }}
{{- end }}
{{- range $path, $offerings := dict "autoscaler.offerings" $values.autoscaler.offerings "karpenter.nodePools.instanceTypes" $values.karpenter.nodePools.instanceTypes }}
{{- include "drover.check.uniqueNames" (list $path $offerings) }}
{{- range $i, $offering := $offerings }}
{{- include "drover.check.form" (list (printf "%s[%d]" $path $i) $offering) }}
{{- if and .endsAt (toDate "2006-01-02T15:04:05Z07:00" .endsAt).IsZero }}
{{- fail (printf "%s[%d].endsAt: %q: must be a time with a zone, such as 2027-03-01T10:00:00Z" $path $i .endsAt) }}
{{- end }}
{{- include "drover.check.domains" (list (printf "%s[%d].domains" $path $i) $offering) }}
{{- include "drover.check.devices" (list (printf "%s[%d].devices" $path $i) $offering.devices) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The remaining checks take the path of a value, and the value. */}}

{{- define "drover.check.uniqueNames" }}
{{- $path := index . 0 }}
{{- $seen := dict }}
{{- range $i, $entry := index . 1 }}
{{- if hasKey $seen .name }}{{ fail (printf "%s[%d].name: %q: must be unique" $path $i .name) }}{{ end }}
{{- $_ := set $seen .name true }}
{{- end }}
{{- end }}

{{- define "drover.check.form" }}
{{- $offering := index . 1 }}
{{- $earlier := pick $offering "resources" }}
{{- $today := pick $offering "allocatable" }}
{{- range $offering.taints }}{{ $_ := set (ternary $earlier $today (kindIs "string" .)) "taints" true }}{{ end }}
{{- range $offering.domains }}
{{- $earlier = merge $earlier (pick . "zone" "rack" "count") }}
{{- $today = merge $today (pick . "name" "labels" "stock") }}
{{- end }}
{{- if and $earlier $today }}
{{- fail (printf "%s: %q: must have either allocatable, taints as objects and domains with name and stock, or resources, taints as text and domains with zone, rack and count" (index . 0) $offering.name) }}
{{- end }}
{{- end }}

{{- define "drover.check.domains" }}
{{- $path := index . 0 }}
{{- $offering := index . 1 }}
{{- $labelValue := "([A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?)?" }}
{{- $named := list }}
{{- range $i, $domain := $offering.domains }}
{{- $name := .name | default (list .zone .rack | compact | join "/") }}
{{- $named = append $named (dict "name" $name) }}
{{- if and (kindIs "invalid" .labels) (not (regexMatch (printf "^%[1]s(/%[1]s)?$" $labelValue) $name)) }}
{{- fail (printf "%s[%d].name: %q: must be a zone or zone/rack, each a valid value of a label, unless the domain has labels" $path $i $name) }}
{{- end }}
{{- if and (not (kindIs "invalid" .hiddenStock)) (not $offering.stockUnknown) }}
{{- fail (printf "%s[%d].hiddenStock: %v: requires stockUnknown" $path $i .hiddenStock) }}
{{- end }}
{{- end }}
{{- include "drover.check.uniqueNames" (list $path $named) }}
{{- end }}

{{- define "drover.check.devices" }}
{{- $total := 0 }}
{{- range $i, $pool := index . 1 }}
{{- $path := printf "%s[%d]" (index $ 0) $i }}
{{- $total = add $total (mul (max 1 (int .count)) (len .devices)) }}
{{- include "drover.check.uniqueNames" (list (print $path ".sharedCounters") .sharedCounters) }}
{{- include "drover.check.uniqueNames" (list (print $path ".devices") .devices) }}
{{- $sets := dict }}
{{- range .sharedCounters }}{{ $_ := set $sets .name (default dict .counters) }}{{ end }}
{{- range $j, $device := .devices }}
{{- range $k, $use := .consumesCounters }}
{{- $at := printf "%s.devices[%d].consumesCounters[%d]" $path $j $k }}
{{- if not (hasKey $sets (toString .counterSet)) }}{{ fail (printf "%s.counterSet: %q: must be in sharedCounters" $at (toString .counterSet)) }}{{ end }}
{{- range $name, $_ := .counters }}
{{- if not (hasKey (get $sets $use.counterSet) $name) }}{{ fail (printf "%s.counters: %q: must be in the counter set %s" $at $name $use.counterSet) }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if gt $total 8192 }}{{ fail (printf "%s: %d devices: must be at most 8192" (index . 0) $total) }}{{ end }}
{{- end }}

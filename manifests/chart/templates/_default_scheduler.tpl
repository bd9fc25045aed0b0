{{/* The admission policy that sends new pods to drover-scheduler. */}}

{{/* drover.defaultFor returns the value scheduler.defaultFor; empty for None. */}}
{{- define "drover.defaultFor" -}}
{{- $choice := default "None" .Values.scheduler.defaultFor -}}
{{- if ne $choice "None" }}{{ $choice }}{{ end -}}
{{- end -}}

{{/* drover.defaultSchedulerPolicy returns scheduler/default_scheduler.yaml, with the variable that depends on the values. */}}
{{- define "drover.defaultSchedulerPolicy" -}}
{{- $all := eq (include "drover.defaultFor" .) "AllNamespaces" -}}
{{- $first := dict "variables" (list (dict "name" "allNamespaces" "expression" (toString $all))) -}}
{{- include "drover.prependToPolicy" (list (include "drover.file" (list . "scheduler/default_scheduler.yaml")) $first) -}}
{{- end -}}

{{/* drover.fenceAfterDefaultScheduler returns a fence that first sets the pod's scheduler, so that the order of the two policies has no effect. */}}
{{- define "drover.fenceAfterDefaultScheduler" -}}
{{- $policy := include "drover.defaultSchedulerPolicy" . | splitList "\n---\n" | first | fromYaml -}}
{{- include "drover.prependToPolicy" (list (include "drover.file" (list . "karpenter/fence.yaml")) (pick $policy.spec "variables" "mutations")) -}}
{{- end -}}

{{/* drover.prependToPolicy returns the text of a policy and its binding, with more entries at the start of lists in the policy's spec. */}}
{{- define "drover.prependToPolicy" -}}
{{- $documents := splitList "\n---\n" (index . 0) -}}
{{- $policy := fromYaml (first $documents) -}}
{{- range $field, $entries := index . 1 }}{{ $_ := set $policy.spec $field (concat $entries (get $policy.spec $field)) }}{{ end -}}
{{- prepend (rest $documents) (toYaml $policy) | join "\n---\n" -}}
{{- end -}}

{{/* Refuses values with which new pods would name a scheduler that does not run. */}}
{{- define "drover.check.defaultFor" }}
{{- with $choice := include "drover.defaultFor" . }}
{{- $refusal := printf "scheduler.defaultFor: %s: must be None" $choice }}
{{- if not $.Values.scheduler.enabled }}
{{- fail (printf "%s where scheduler.enabled is false: new pods would stay pending" $refusal) }}
{{- end }}
{{- if not $.Values.scheduler.replicas }}
{{- fail (printf "%s where scheduler.replicas is 0: new pods would stay pending" $refusal) }}
{{- end }}
{{- if include "drover.before136" $ }}
{{- fail (printf "%s before Kubernetes 1.36, which has MutatingAdmissionPolicy, and the cluster has %s" $refusal $.Capabilities.KubeVersion.Version) }}
{{- end }}
{{- $names := list }}
{{- range (include "drover.config" (list $ "scheduler") | fromYaml).profiles }}{{ $names = append $names .schedulerName }}{{ end }}
{{- if not (has "drover-scheduler" $names) }}
{{- fail (printf "%s where scheduler.config.profiles has no profile drover-scheduler: new pods would stay pending" $refusal) }}
{{- end }}
{{- end }}
{{- end }}

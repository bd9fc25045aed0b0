{{/* The value `demand`. Its default changes nothing, so that the fields `demand` in the components' `config` still apply. */}}

{{/* drover.requestsOnly returns whether only CapacityRequests count as demand. The chart's own profiles also follow the manager's `config`. */}}
{{- define "drover.requestsOnly" -}}
{{- $followsManager := and (not .Values.scheduler.config.profiles) (eq (toString .Values.manager.config.demand) "RequestsOnly") -}}
{{- if or (eq (toString .Values.demand) "RequestsOnly") $followsManager }}true{{ end -}}
{{- end -}}

{{/* drover.setRequestsOnly sets the demand in a profile that has the plugin CapacityRequest, also in a profile of the user. It prints nothing. */}}
{{- define "drover.setRequestsOnly" -}}
{{- if contains "\"CapacityRequest\"" (toJson .plugins) -}}
{{- $args := dict "apiVersion" "config.drover.sh/v1alpha1" "kind" "CapacityRequestArgs" "demand" "RequestsOnly" -}}
{{- $found := false -}}
{{- range .pluginConfig -}}
{{- if eq (toString .name) "CapacityRequest" -}}
{{- $found = true -}}
{{- $_ := set . "args" (mustMergeOverwrite (default dict .args) $args) -}}
{{- end -}}
{{- end -}}
{{- if not $found }}{{ $_ := set . "pluginConfig" (append (default list .pluginConfig) (dict "name" "CapacityRequest" "args" $args)) }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Refuses a `config` that contradicts the value. */}}
{{- define "drover.check.demand" }}
{{- if include "drover.requestsOnly" . }}
{{- $refusal := "Total: must not be set where demand is RequestsOnly: the scheduler and the manager need the same mode" }}
{{- if eq (toString .Values.manager.config.demand) "Total" }}
{{- fail (printf "manager.config.demand: %s" $refusal) }}
{{- end }}
{{- range $i, $profile := .Values.scheduler.config.profiles }}
{{- range $j, $plugin := $profile.pluginConfig }}
{{- if and (eq (toString $plugin.name) "CapacityRequest") (eq (toString ($plugin.args).demand) "Total") }}
{{- fail (printf "scheduler.config.profiles[%d].pluginConfig[%d].args.demand: %s" $i $j $refusal) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

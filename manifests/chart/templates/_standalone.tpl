{{/* The installation with kueue.standalone, which has only the manager's controllers for Kueue. */}}

{{/* drover.applyStandalone sets the values that kueue.standalone implies. It prints nothing. Helm renders the templates in no documented
order, so each of them begins with it. */}}
{{- define "drover.applyStandalone" -}}
{{- if .Values.kueue.standalone -}}
{{- $_ := set .Values.kueue "enabled" true -}}
{{- $_ := set .Values.scheduler "enabled" false -}}
{{- $_ := set .Values.autoscaler "enabled" false -}}
{{- include "drover.check.standalone" . -}}
{{- else if dig "kueue" "standalone" false .Values.manager.config -}}
{{- fail "manager.config.kueue.standalone: true: set kueue.standalone instead, which also leaves out the other components" -}}
{{- end -}}
{{- end -}}

{{/* drover.check.standalone refuses values that ask for something which kueue.standalone leaves out. */}}
{{- define "drover.check.standalone" }}
{{- $values := .Values }}
{{- if not $values.manager.enabled }}
{{- fail "manager.enabled: false: must be true where kueue.standalone is true: the controllers for Kueue are a part of the manager" }}
{{- end }}
{{- $defaultFor := default "None" $values.scheduler.defaultFor }}
{{- $contradicting := dict
  "autoscaler.config" $values.autoscaler.config
  "autoscaler.offerings" $values.autoscaler.offerings
  "autoscaler.sharded" $values.autoscaler.sharded
  "clusterapi.enabled" $values.clusterapi.enabled
  "coordinator.enabled" $values.coordinator.enabled
  "coscheduling.enabled" ($values.coscheduling).enabled
  "grpc.address" ($values.grpc).address
  "karpenter.enabled" $values.karpenter.enabled
  "kueue.dispatcher" $values.kueue.dispatcher
  "kwok.enabled" $values.kwok.enabled
  "manager.sharded" $values.manager.sharded
  "scheduler.config" $values.scheduler.config
  "scheduler.defaultFor" (ternary "" $defaultFor (eq $defaultFor "None"))
  "tracing.endpoint" $values.tracing.endpoint
  "vnaffinity.enabled" $values.vnaffinity.enabled
}}
{{- range $field := list "autoscaler" "backstop" "nodePoolFallback" "nominations" "reclaim" "rollUp" "sharding" "tracing" }}
{{- $_ := set $contradicting (print "manager.config." $field) (get $values.manager.config $field) }}
{{- end }}
{{- $kueue := default dict $values.manager.config.kueue }}
{{- $_ := set $contradicting "manager.config.kueue.dispatcher" $kueue.dispatcher }}
{{- range $name, $value := $contradicting }}
{{- if $value }}
{{- fail (printf "%s: %s: must not be set where kueue.standalone is true, which installs only the manager's controllers for Kueue" $name (toJson $value | abbrev 80)) }}
{{- end }}
{{- end }}
{{- range $field := list "enabled" "standalone" }}
{{- if not (dig $field true $kueue) }}
{{- fail (printf "manager.config.kueue.%s: false: must not be set where kueue.standalone is true" $field) }}
{{- end }}
{{- end }}
{{- if lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "drover-manager" }}
{{- fail "kueue.standalone: true: the installed manager uses an autoscaler, and its machines and drains would be left behind. Uninstall Drover first, which checks for them" }}
{{- end }}
{{- end }}

{{/* drover.standaloneUninstall returns the part of a file in uninstall/ that concerns Kueue and the manager. The arguments are those of drover.file. */}}
{{- define "drover.standaloneUninstall" -}}
{{- $policies := list -}}
{{- range splitList "\n---\n" (include "drover.file" .) -}}
{{- $object := fromYaml . -}}
{{- $name := $object.metadata.name -}}
{{- $rules := list -}}
{{- if eq $object.kind "ClusterRole" -}}
{{- range $object.rules }}{{ if has "kueue.x-k8s.io" .apiGroups }}{{ $rules = append $rules . }}{{ end }}{{ end -}}
{{- else if eq $object.kind "Role" -}}
{{- range $object.rules }}{{ if has (first .apiGroups) (list "" "apps" "batch") }}{{ $rules = append $rules . }}{{ end }}{{ end -}}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "list")) -}}{{/* to see that the manager has stopped */}}
{{- end -}}
{{- if $rules }}{{ $_ := set $object "rules" $rules }}{{ end -}}
{{- range dig "spec" "matchConstraints" "resourceRules" list $object -}}
{{- if has "kueue.x-k8s.io" .apiGroups }}{{ $policies = append $policies $name }}{{ end -}}
{{- end -}}
{{- /* A binding follows its policy, and has the same name. */ -}}
{{- if or (not (hasPrefix "ValidatingAdmissionPolicy" $object.kind)) (has $name $policies) }}
---
{{ toYaml $object }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* drover.removeTLSVolume removes the manager's certificate from the spec of its pod. It prints nothing. */}}
{{- define "drover.removeTLSVolume" -}}
{{- range $owner := list (list . "volumes") (list (first .containers) "volumeMounts") -}}
{{- $kept := list -}}
{{- range get (first $owner) (last $owner) }}{{ if ne .name "tls" }}{{ $kept = append $kept . }}{{ end }}{{ end -}}
{{- $_ := set (first $owner) (last $owner) $kept -}}
{{- end -}}
{{- end -}}

{{/* drover.keep returns the annotations of an object that neither Helm nor Argo CD may delete, as users' objects would be deleted with it. */}}
{{- define "drover.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
{{- end -}}

{{/* drover.needsUninstall returns whether the release has a component that others can depend on, or that leaves marks. */}}
{{- define "drover.needsUninstall" -}}
{{- if or .Values.manager.enabled .Values.autoscaler.enabled .Values.coordinator.enabled (include "drover.defaultFor" .) }}true{{ end -}}
{{- end -}}

{{/* drover.completeUninstall sets the name and the arguments of the Job in workloads/uninstall.yaml. `helm template | kubectl apply` creates
the Job, too, and a Job's pods cannot be changed. So a Job with other pods gets another name. */}}
{{- define "drover.completeUninstall" -}}
{{- $root := index . 0 -}}
{{- $job := index . 1 -}}
{{- $container := index $job.spec.template.spec.containers 0 -}}
{{- if include "drover.nodePools" $root -}}
{{- $_ := set $container "args" (append $container.args "--give-back") -}}
{{- end -}}
{{- if include "drover.defaultFor" $root -}}
{{- $_ := set $container "args" (append $container.args "--default-scheduler") -}}
{{- end -}}
{{- if $root.Values.kueue.standalone -}}
{{- $_ := set $container "args" (append $container.args "--kueue-only") -}}
{{- end -}}
{{- $name := printf "%s-%s" $job.metadata.name (toJson $job.spec | sha256sum | trunc 8) -}}
{{- $_ := set $job.metadata "name" $name -}}
{{- $_ := set $container "args" (append $container.args (print "--job=" $name)) -}}
{{- end -}}

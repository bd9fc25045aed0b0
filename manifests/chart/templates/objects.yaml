{{- include "drover.applyStandalone" . }}
{{- /* Installs the files in the folder of each enabled part. */}}
{{- $values := .Values }}
{{- range list "version" "components" "defaultFor" "coscheduling" "fleet" "karpenter" "provider" "offerings" "state" "kueue" "imageTag" }}{{ include (print "drover.check." .) $ }}{{ end }}
{{- $devices := false }}
{{- range $values.autoscaler.offerings }}{{ $devices = or $devices .devices }}{{ end }}
{{- $webhook := (include "drover.config" (list . "coordinator") | fromYaml).webhook | default dict }}
{{- $parts := dict
  "common" true
  "scheduler" (include "drover.installs" (list . "scheduler"))
  "scheduler-webhook" (include "drover.bindingWebhook" .)
  "vnaffinity" (and $values.scheduler.enabled $values.vnaffinity.enabled)
  "manager" $values.manager.enabled
  "uninstall" (include "drover.needsUninstall" .)
  "sharded-manager" (and $values.manager.enabled $values.manager.sharded)
  "kueue" (and $values.manager.enabled (or $values.kueue.enabled $values.kueue.dispatcher))
  "kueue-standalone" $values.kueue.standalone
  "autoscaler" (or $values.autoscaler.enabled $values.karpenter.enabled)
  "kwok" $values.kwok.enabled
  "kwok-devices" (and $values.kwok.enabled $devices)
  "karpenter" $values.karpenter.enabled
  "karpenter-fleet" (include "drover.servedFromElsewhere" .)
  "nodepools" (include "drover.nodePools" .)
  "clusterapi" (and $values.autoscaler.enabled $values.clusterapi.enabled)
  "sharded-autoscaler" (and $values.autoscaler.enabled $values.autoscaler.sharded)
  "autoscaler-start" (and $values.autoscaler.enabled (not $values.autoscaler.sharded))
  "standby" (include "drover.standby" .)
  "autoscaler-replicas" (or (include "drover.standby" .) (and $values.autoscaler.enabled $values.autoscaler.sharded))
  "autoscaler-state" (and $values.autoscaler.enabled (include "drover.stateInAPIServer" .))
  "coordinator" $values.coordinator.enabled
  "coordinator-webhook" (and $values.coordinator.enabled $webhook.register (dig "enabled" true $webhook))
  "certificates" (eq (include "drover.issuer" .) "SelfSigned")
  "cert-manager" (and (or $values.autoscaler.enabled $values.coordinator.enabled) (eq $values.certificates.issuer "CertManager"))
  "cert-manager/autoscaler" (and $values.autoscaler.enabled (eq $values.certificates.issuer "CertManager"))
  "cert-manager/dispatcher" (and $values.autoscaler.enabled $values.kueue.dispatcher (eq $values.certificates.issuer "CertManager"))
  "cert-manager/scheduler" (and (include "drover.bindingWebhook" .) (eq (include "drover.issuer" .) "CertManager"))
  "cert-manager/coordinator" (and $values.coordinator.enabled (eq $values.certificates.issuer "CertManager"))
}}
{{- $omitted := dict
  "coordinator/mutating_policy.yaml" (include "drover.before136" .)
  "autoscaler/metrics_rights.yaml" (not $values.autoscaler.enabled)
  "autoscaler/network_policy.yaml" (not $values.autoscaler.enabled)
  "autoscaler/pod_disruption_budget.yaml" (not $values.autoscaler.enabled)
  "autoscaler/service.yaml" (not $values.autoscaler.enabled)
  "karpenter/fence.yaml" (not (include "drover.fence" .))
  "scheduler/default_scheduler.yaml" (not (include "drover.defaultFor" .))
}}
{{- $replaced := dict "scheduler-webhook/service.yaml" (include "drover.bindingWebhookFile" (list . "scheduler-webhook/service.yaml")) }}
{{- if not $values.autoscaler.enabled }}
{{- $_ := set $replaced "certificates/role.yaml" (include "drover.webhookCertificatesRole" .) }}
{{- end }}
{{- if include "drover.defaultFor" . }}
{{- $_ := set $replaced "scheduler/default_scheduler.yaml" (include "drover.defaultSchedulerPolicy" .) }}
{{- $_ := set $replaced "karpenter/fence.yaml" (include "drover.fenceAfterDefaultScheduler" .) }}
{{- end }}
{{- if $values.kueue.standalone }}
{{- range list "common/request_policy" "kueue/role" "manager/drained_nodes" "manager/fallback" "manager/policy" "manager/role" "manager/role_bindings" }}
{{- $_ := set $omitted (print . ".yaml") true }}
{{- end }}
{{- range list "uninstall/policy.yaml" "uninstall/rights.yaml" }}
{{- $_ := set $replaced . (include "drover.standaloneUninstall" (list $ .) | trimPrefix "\n---\n") }}
{{- end }}
{{- end }}
{{- $additions := dict }}
{{- with dig "serviceAccount" "annotations" dict $values.autoscaler }}
{{- $_ := set $additions "autoscaler/service_account.yaml" (dict "metadata" (dict "annotations" .)) }}
{{- end }}
{{- range $part, $enabled := $parts }}
{{- if $enabled }}
{{- range $path, $_ := $.Files.Glob (printf "%s/*.yaml" $part) }}
{{- if not (get $omitted $path) }}
{{- $text := get $replaced $path | default (include "drover.file" (list $ $path)) }}
---
{{ with get $additions $path }}{{ mustMergeOverwrite (fromYaml $text) . | toYaml }}{{ else }}{{ $text }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

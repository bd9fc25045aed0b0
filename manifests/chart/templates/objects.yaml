{{- /* Installs the files in the folder of each enabled part. */}}
{{- $values := .Values }}
{{- /* lookup finds a namespace only if Helm has a cluster. */}}
{{- $firstInstall := and (lookup "v1" "Namespace" "" "default") (not (.Capabilities.APIVersions.Has "loadbalance.k8s.io/v1alpha1")) }}
{{- range $name := list "manager.sharded" "autoscaler.sharded" }}
{{- $path := splitList "." $name }}
{{- if index $values (first $path) (last $path) }}
{{- if not $values.coordinator.enabled }}
{{- fail (printf "coordinator.enabled: must be true where %s is true" $name) }}
{{- end }}
{{- if $firstInstall }}
{{- fail (printf "%s: install without it, then upgrade with it: the cluster does not know WatchGroups yet" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and (not $values.coordinator.enabled) (.Capabilities.APIVersions.Has "loadbalance.k8s.io/v1alpha1") }}
{{- range (lookup "loadbalance.k8s.io/v1alpha1" "WatchGroup" "" "").items }}
{{- fail (printf "coordinator.enabled: must be true until WatchGroup %s/%s is deleted: only the coordinator removes its finalizer" .metadata.namespace .metadata.name) }}
{{- end }}
{{- end }}
{{- if and $values.manager.enabled (not $values.autoscaler.enabled) (not (dig "autoscaler" "address" "" $values.manager.config)) }}
{{- fail "manager.config.autoscaler.address: required where autoscaler.enabled is false: host:port of the fleet's autoscaler" }}
{{- end }}
{{- if and $values.kueue.dispatcher (not $values.manager.enabled) }}
{{- fail "kueue.dispatcher: must be false where manager.enabled is false: the dispatcher is a part of the manager" }}
{{- end }}
{{- if and $values.karpenter.enabled (not $values.autoscaler.enabled) }}
{{- fail "karpenter.enabled: must be false where autoscaler.enabled is false: the autoscaler launches machines with Karpenter" }}
{{- end }}
{{- if and $values.clusterapi.enabled (or $values.karpenter.enabled (not $values.autoscaler.enabled)) }}
{{- fail "clusterapi.enabled: must be false where autoscaler.enabled is false or karpenter.enabled is true" }}
{{- end }}
{{- if and $values.autoscaler.sharded (not $values.autoscaler.config.state) }}
{{- fail "autoscaler.config.state: required where autoscaler.sharded is true: a bucket, such as s3://name?region=eu-west-1" }}
{{- end }}
{{- if and (gt (int $values.autoscaler.replicas) 1) (not $values.autoscaler.sharded) }}
{{- fail (printf "autoscaler.replicas: %v: must be 0 or 1 where autoscaler.sharded is false" $values.autoscaler.replicas) }}
{{- end }}
{{- $parts := dict
  "common" true
  "scheduler" $values.scheduler.enabled
  "vnaffinity" (and $values.scheduler.enabled $values.vnaffinity.enabled)
  "manager" $values.manager.enabled
  "sharded-manager" (and $values.manager.enabled $values.manager.sharded)
  "kueue" (and $values.manager.enabled (or $values.kueue.enabled $values.kueue.dispatcher))
  "autoscaler" $values.autoscaler.enabled
  "kwok" (and $values.autoscaler.enabled (not (or $values.karpenter.enabled $values.clusterapi.enabled)))
  "karpenter" (and $values.autoscaler.enabled $values.karpenter.enabled)
  "clusterapi" (and $values.autoscaler.enabled $values.clusterapi.enabled)
  "sharded-autoscaler" (and $values.autoscaler.enabled $values.autoscaler.sharded)
  "coordinator" $values.coordinator.enabled
  "certificates" (eq (include "drover.issuer" .) "SelfSigned")
  "cert-manager" (eq (include "drover.issuer" .) "CertManager")
  "cert-manager/autoscaler" (and $values.autoscaler.enabled (eq $values.certificates.issuer "CertManager"))
  "cert-manager/dispatcher" (and $values.autoscaler.enabled $values.kueue.dispatcher (eq $values.certificates.issuer "CertManager"))
  "cert-manager/coordinator" (and $values.coordinator.enabled (eq $values.certificates.issuer "CertManager"))
}}
{{- $before136 := semverCompare "<1.36.0-0" .Capabilities.KubeVersion.Version }}
{{- range $part, $enabled := $parts }}
{{- if $enabled }}
{{- range $path, $_ := $.Files.Glob (printf "%s/*.yaml" $part) }}
{{- if not (and $before136 (has $path (list "coordinator/mutating_policy.yaml" "karpenter/fence.yaml"))) }}
---
{{ include "drover.file" (list $ $path) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Refuses values with which a pod would get nodes from both Drover and Karpenter, or from neither. */}}

{{- define "drover.check.karpenter" }}
{{- $values := .Values.karpenter }}
{{- $apis := .Capabilities.APIVersions }}
{{- if and (dig "nodePools" "enabled" false $values) (not $values.enabled) }}
{{- fail "karpenter.enabled: must be true where karpenter.nodePools.enabled is true" }}
{{- end }}
{{- /* After a rollback, no autoscaler reads the label any more. */}}
{{- $takesOver := dig "provider" "karpenter" "nodePools" nil (include "drover.installedConfig" . | fromYaml) }}
{{- if and .Release.IsUpgrade (or $takesOver (not .Values.manager.enabled)) (not (include "drover.nodePools" .)) ($apis.Has "karpenter.sh/v1/NodePool") }}
{{- range (lookup "karpenter.sh/v1" "NodePool" "" "").items }}
{{- if or (hasKey (default dict .metadata.annotations) "fleet.lucy.sh/taken-over") (hasKey (default dict .spec.limits) "fleet.lucy.sh/taken-over") }}
{{- fail (printf "karpenter.nodePools.enabled: must be true while NodePool %[1]s is taken over: its Nodes would keep Drover's labels and annotations. First run: kubectl label nodepool %[1]s fleet.lucy.sh/managed=false --overwrite. After a rollback, run instead: drover-autoscaler give-back" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if $values.enabled }}
{{- if or (eq $values.nodeClass.group "eks.amazonaws.com") (and ($apis.Has "eks.amazonaws.com/v1/NodeClass") (not ($apis.Has "karpenter.k8s.aws/v1"))) }}
{{- fail "karpenter.enabled: must be false with EKS Auto Mode (node classes of eks.amazonaws.com): its Karpenter runs outside of the cluster, so Drover cannot read instance types and prices. Install Karpenter yourself, and use EC2NodeClasses" }}
{{- end }}
{{- if and (include "drover.live" .) (not ($apis.Has "karpenter.sh/v1")) }}
{{- fail "karpenter.enabled: true, but the cluster does not serve karpenter.sh/v1. First install Karpenter 1.0 or newer" }}
{{- end }}
{{- include (ternary "drover.check.offeringsFile" "drover.check.nodePools" (empty (include "drover.nodePools" .))) . }}
{{- end }}
{{- end }}

{{- define "drover.check.nodePools" }}
{{- $config := include "drover.config" (list . "autoscaler") | fromYaml }}
{{- $backstop := (include "drover.config" (list . "manager") | fromYaml).backstop }}
{{- $where := "where karpenter.nodePools.enabled is true" }}
{{- $reason := "Karpenter launches no nodes in a NodePool that is taken over, so Drover has to launch them for all pods" }}
{{- if dig "policy" "dryRun" false $config }}
{{- fail (printf "autoscaler.config.policy.dryRun: must be false %s: %s. For a preview, run `kubectl drover plan`" $where $reason) }}
{{- end }}
{{- if not .Values.manager.enabled }}
{{- fail (printf "manager.enabled: must be true %s: %s" $where $reason) }}
{{- end }}
{{- if not (dig "enabled" true $backstop) }}
{{- fail (printf "manager.config.backstop.enabled: must be true %s: %s" $where $reason) }}
{{- end }}
{{- with $backstop.namespaces }}
{{- fail (printf "manager.config.backstop.namespaces: %v: must be empty %s: %s" . $where $reason) }}
{{- end }}
{{- if and $backstop.schedulerNames (not (has "default-scheduler" $backstop.schedulerNames)) }}
{{- fail (printf "manager.config.backstop.schedulerNames: %v: must be empty or contain default-scheduler %s: %s" $backstop.schedulerNames $where $reason) }}
{{- end }}
{{- range $name, $value := pick .Values.karpenter "startupTaints" "terminationGracePeriod" }}
{{- if $value }}
{{- fail (printf "karpenter.%s: %s: must be empty %s: set it in the NodePools" $name (toJson $value) $where) }}
{{- end }}
{{- end }}
{{- $namespace := $config.provider.karpenter.nodePools.namespace }}
{{- if not (lookup "apps/v1" "Deployment" $namespace "karpenter") }}
{{- $found := list }}
{{- range (lookup "apps/v1" "Deployment" "" "").items }}
{{- if eq (dig "labels" "app.kubernetes.io/name" "" .metadata) "karpenter" }}{{ $found = append $found .metadata.namespace }}{{ end }}
{{- end }}
{{- if and $found (not (has $namespace $found)) }}
{{- fail (printf "karpenter.nodePools.namespace: %s: must be %s, where Karpenter runs: Drover reads prices from its pods" $namespace (first $found)) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "drover.check.offeringsFile" }}
{{- $instead := "set karpenter.nodePools.enabled=true" }}
{{- if hasKey (dig "provider" "karpenter" dict .Values.autoscaler.config) "nodePools" }}
{{- fail (printf "autoscaler.config.provider.karpenter.nodePools: the autoscaler would lack the rights for it: %s" $instead) }}
{{- end }}
{{- with dig "nodePools" "names" list .Values.karpenter }}
{{- fail (printf "karpenter.nodePools.names: %v: has no effect. Remove it, or %s" . $instead) }}
{{- end }}
{{- range $i, $offering := .Values.autoscaler.offerings }}
{{- if hasKey (default dict .labels) "karpenter.sh/nodepool" }}
{{- fail (printf "autoscaler.offerings[%d].labels: %s must not have karpenter.sh/nodepool: Karpenter would count its nodes for that NodePool, and disrupt them. For pods that select a NodePool, %s" $i .name $instead) }}
{{- end }}
{{- end }}
{{- if include "drover.fence" . }}
{{- $override := "If Karpenter has no NodePools, or taints and selectors keep the pods apart, set karpenter.fence=false" }}
{{- if include "drover.before136" . }}
{{- fail (printf "karpenter.fence: needs MutatingAdmissionPolicy of Kubernetes 1.36, and the cluster has %s. Without that policy, pods would get nodes from both Drover and Karpenter. To do without it, %s. %s" .Capabilities.KubeVersion.Version $instead $override) }}
{{- end }}
{{- $backstop := default dict (include "drover.config" (list . "manager") | fromYaml).backstop }}
{{- if and .Values.manager.enabled (dig "enabled" true $backstop) (ne (join "," $backstop.schedulerNames) "drover-scheduler") }}
{{- fail (printf "manager.config.backstop.schedulerNames: %v: must be [drover-scheduler] where karpenter.fence is true: that admission policy keeps pods of other schedulers off Drover's nodes, and Karpenter launches nodes for them, too. For these pods, %s. %s" $backstop.schedulerNames $instead $override) }}
{{- end }}
{{- if not .Values.scheduler.enabled }}
{{- fail (printf "scheduler.enabled: must be true where karpenter.fence is true: only pods of drover-scheduler may run on Drover's nodes. For pods of kube-scheduler, %s. %s" $instead $override) }}
{{- end }}
{{- end }}
{{- end }}

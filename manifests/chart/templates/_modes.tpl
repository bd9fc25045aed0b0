{{/* Decisions that depend on several values or on the cluster. Those with a yes or no return "true" or "". Values that release afa68fa does not
have are read with dig: after `helm upgrade --reuse-values` they are missing. */}}

{{/* drover.live returns whether Helm has a cluster. Without one, as in `helm template`, lookup finds nothing. */}}
{{- define "drover.live" -}}
{{- if lookup "v1" "Namespace" "" "default" }}true{{ end -}}
{{- end -}}

{{/* drover.before136 returns whether the cluster lacks MutatingAdmissionPolicy, and is older than drover-scheduler. */}}
{{- define "drover.before136" -}}
{{- if semverCompare "<1.36.0-0" .Capabilities.KubeVersion.Version }}true{{ end -}}
{{- end -}}

{{/* drover.schedulerTooNew returns whether drover-scheduler cannot run in this cluster. kube-scheduler then takes its place. */}}
{{- define "drover.schedulerTooNew" -}}
{{- if and (include "drover.before136" .) (not .Values.scheduler.allowVersionSkew) }}true{{ end -}}
{{- end -}}

{{/* drover.servesKubeScheduler returns whether Drover serves the pods of kube-scheduler because the cluster is, or was, too old for
drover-scheduler. An annotation remembers that, so that these pods still get nodes after an upgrade of the cluster. */}}
{{- define "drover.servesKubeScheduler" -}}
{{- $before := dig "metadata" "annotations" "drover.sh/serves-kube-scheduler" "" (lookup "apps/v1" "Deployment" .Values.namespace "drover-manager") -}}
{{- if and (or $before (include "drover.schedulerTooNew" .)) (not (include "drover.nodePools" .)) (not (include "drover.fence" .)) }}true{{ end -}}
{{- end -}}

{{/* drover.installs returns whether a component, such as "scheduler", is installed. */}}
{{- define "drover.installs" -}}
{{- $root := index . 0 -}}
{{- $name := index . 1 -}}
{{- if and (index $root.Values $name).enabled (not (and (eq $name "scheduler") (include "drover.schedulerTooNew" $root))) }}true{{ end -}}
{{- end -}}

{{/* drover.nodePools returns whether the autoscaler takes over Karpenter's NodePools. */}}
{{- define "drover.nodePools" -}}
{{- if and .Values.karpenter.enabled (not .Values.clusterapi.enabled) (dig "nodePools" "enabled" false .Values.karpenter) }}true{{ end -}}
{{- end -}}

{{/* drover.fence returns whether karpenter/fence.yaml divides the pods between Drover and Karpenter. */}}
{{- define "drover.fence" -}}
{{- if and .Values.karpenter.enabled (not (include "drover.nodePools" .)) (dig "fence" true .Values.karpenter) }}true{{ end -}}
{{- end -}}

{{/* drover.installedConfig returns the configuration of the autoscaler that is installed; empty if Helm finds none. Unlike the StatefulSet,
users never have to delete it. */}}
{{- define "drover.installedConfig" -}}
{{- dig "data" "autoscaler.yaml" "" (lookup "v1" "ConfigMap" .Values.namespace "drover-autoscaler-config") -}}
{{- end -}}

{{/* drover.standby returns whether the autoscaler has a standby. With Auto, an existing installation keeps what it has. */}}
{{- define "drover.standby" -}}
{{- $values := .Values.autoscaler -}}
{{- $choice := toString (dig "standby" "Auto" $values) -}}
{{- $standby := eq $choice "true" -}}
{{- if and $values.enabled (eq $choice "Auto") (not $values.sharded) -}}
{{- $installed := include "drover.installedConfig" . -}}
{{- if $installed -}}
{{- $standby = dig "standby" "enabled" false (fromYaml $installed) -}}
{{- else -}}
{{- $standby = and (include "drover.standbySuitsValues" .) (include "drover.standbySuitsCluster" .) -}}
{{- end -}}
{{- end -}}
{{- if and $values.enabled $standby }}true{{ end -}}
{{- end -}}

{{/* drover.standbySuitsValues returns whether a new installation with these values gets a standby by default. A certificate of the user's own
may lack what replicas need to call each other. */}}
{{- define "drover.standbySuitsValues" -}}
{{- $values := .Values.autoscaler -}}
{{- $choseVolume := or $values.volumeClaim (ne (dig "storage" "Auto" $values) "Auto") -}}
{{- $choseState := or $values.config.state $values.config.previousState -}}
{{- $ownCertificates := eq .Values.certificates.issuer "None" -}}
{{- if and (include "drover.nodePools" .) (not (or $choseVolume $choseState $ownCertificates)) }}true{{ end -}}
{{- end -}}

{{/* drover.standbySuitsCluster returns whether the cluster can store StateObjects, and has no state in a volume. Without a cluster, a new
installation looks like an existing one, whose volume claim has to stay. */}}
{{- define "drover.standbySuitsCluster" -}}
{{- $earlier := or (lookup "apps/v1" "StatefulSet" .Values.namespace "drover-autoscaler") (lookup "v1" "PersistentVolumeClaim" .Values.namespace "state-drover-autoscaler-0") -}}
{{- $hasCRD := or .Values.crds.install (.Capabilities.APIVersions.Has "state.drover.sh/v1alpha1") -}}
{{- if and (include "drover.live" .) $hasCRD (not $earlier) }}true{{ end -}}
{{- end -}}

{{/* drover.stateInAPIServer returns whether the autoscaler needs the rights for StateObjects. */}}
{{- define "drover.stateInAPIServer" -}}
{{- $config := include "drover.config" (list . "autoscaler") | fromYaml -}}
{{- if or (hasPrefix "kubernetes://" (toString $config.state)) (hasPrefix "kubernetes://" (toString $config.previousState)) }}true{{ end -}}
{{- end -}}

{{/* drover.storage returns the kind of the autoscaler's volume: VolumeClaim, EmptyDir or None. Pods with a standby have none, so they cannot
start with a configuration that gives each its own directory. */}}
{{- define "drover.storage" -}}
{{- $values := .Values.autoscaler -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Values.namespace "drover-autoscaler" -}}
{{- if $values.sharded -}}
EmptyDir
{{- else if include "drover.standby" . -}}
None
{{- else if ne (dig "storage" "Auto" $values) "Auto" -}}
{{ $values.storage }}
{{- else if $values.volumeClaim -}}
VolumeClaim
{{- else if $installed -}}
{{ ternary "EmptyDir" "VolumeClaim" (empty $installed.spec.volumeClaimTemplates) }}
{{- else if not (include "drover.live" .) -}}
VolumeClaim
{{- else if and (include "drover.usesDirectory" .) (include "drover.claimBinds" .) -}}
VolumeClaim
{{- else -}}
EmptyDir
{{- end -}}
{{- end -}}

{{/* drover.usesDirectory returns whether the autoscaler's state is in its volume, or is moved from there. */}}
{{- define "drover.usesDirectory" -}}
{{- $config := include "drover.config" (list . "autoscaler") | fromYaml -}}
{{- range list (default "file:" $config.state) $config.previousState }}{{ if regexMatch "^(file|mem):" (toString .) }}true{{ break }}{{ end }}{{ end -}}
{{- end -}}

{{/* drover.bucket returns the scheme of the bucket, such as s3, in which the autoscaler's state is or from which it is moved. */}}
{{- define "drover.bucket" -}}
{{- $scheme := "^(s3|gs|azblob)://" -}}
{{- $config := .Values.autoscaler.config -}}
{{- or (regexFind $scheme (toString $config.state)) (regexFind $scheme (toString $config.previousState)) | trimSuffix "://" -}}
{{- end -}}

{{/* drover.claimBinds returns whether the autoscaler gets a volume without naming a StorageClass. */}}
{{- define "drover.claimBinds" -}}
{{- $binds := dig "spec" "volumeName" "" (lookup "v1" "PersistentVolumeClaim" .Values.namespace "state-drover-autoscaler-0") -}}
{{- range (lookup "storage.k8s.io/v1" "StorageClass" "" "").items -}}
{{- $marks := pick (default dict .metadata.annotations) "storageclass.kubernetes.io/is-default-class" "storageclass.beta.kubernetes.io/is-default-class" -}}
{{- /* EKS's class gp2 has this provisioner, which works only with the add-on for EBS. */ -}}
{{- $noDriver := and (eq .provisioner "kubernetes.io/aws-ebs") (not (lookup "storage.k8s.io/v1" "CSIDriver" "" "ebs.csi.aws.com")) -}}
{{- if and (has "true" (values $marks)) (not $noDriver) }}{{ $binds = true }}{{ end -}}
{{- end -}}
{{- if not $binds -}}
{{- range (lookup "v1" "PersistentVolume" "" "").items -}}
{{- if and (not .spec.storageClassName) (eq (dig "status" "phase" "" .) "Available") }}{{ $binds = true }}{{ end -}}
{{- end -}}
{{- end -}}
{{- if $binds }}true{{ end -}}
{{- end -}}

{{/* Where the autoscaler's state is, and its move out of the volume claim of an earlier release. */}}

{{/* drover.stateInAPIServer returns whether the autoscaler needs the rights for StateObjects. */}}
{{- define "drover.stateInAPIServer" -}}
{{- $config := include "drover.config" (list . "autoscaler") | fromYaml -}}
{{- if or (hasPrefix "kubernetes://" (toString $config.state)) (hasPrefix "kubernetes://" (toString $config.previousState)) }}true{{ end -}}
{{- end -}}

{{/* drover.bucket returns the scheme of the bucket, such as s3, in which the autoscaler's state is or from which it is moved. */}}
{{- define "drover.bucket" -}}
{{- $scheme := "^(s3|gs|azblob)://" -}}
{{- $config := .Values.autoscaler.config -}}
{{- or (regexFind $scheme (toString $config.state)) (regexFind $scheme (toString $config.previousState)) | trimSuffix "://" -}}
{{- end -}}

{{/* drover.movesFrom returns the URL of a state in the volume claim, if workloads/move-state.yaml has to move it. Where Helm cannot read the
cluster, only previousState tells. The autoscaler's init container then asks for that value. */}}
{{- define "drover.movesFrom" -}}
{{- $values := .Values.autoscaler -}}
{{- $given := toString $values.config.previousState -}}
{{- $installed := toString (include "drover.installedConfig" . | fromYaml).state -}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Values.namespace "state-drover-autoscaler-0" -}}
{{- $bound := dig "spec" "volumeName" "" $claim -}}
{{- $moved := dig "metadata" "annotations" "drover.sh/state-moved-to" "" $claim -}}
{{- if or (not $values.enabled) $values.sharded (and (include "drover.live" .) (not $bound)) -}}
{{- else if hasPrefix "file:" $given -}}
{{ $given }}
{{- else if and $bound (hasPrefix "file:" $installed) -}}
{{ $installed }}
{{- else if and $bound (not $moved) -}}
file:///var/lib/drover
{{- end -}}
{{- end -}}

{{- define "drover.check.state" }}
{{- $values := .Values.autoscaler }}
{{- if $values.enabled }}
{{- $config := include "drover.config" (list . "autoscaler") | fromYaml }}
{{- $installed := toString (include "drover.installedConfig" . | fromYaml).state }}
{{- if hasKey (default dict $values.config.standby) "enabled" }}
{{- fail "autoscaler.config.standby.enabled: must not be set: set autoscaler.standby, which also gives the rights for it" }}
{{- end }}
{{- $ownNamespace := printf "kubernetes://%s/" .Values.namespace }}
{{- range $field, $state := pick $config "state" "previousState" }}
{{- if and $state (not (regexMatch "^(s3|gs|azblob)://" $state)) (not (hasPrefix $ownNamespace $state)) }}
{{- fail (printf "autoscaler.config.%s: %v: must begin with s3://, gs://, azblob:// or %s. To move a state out of the volume claim, remove autoscaler.config.state, and set autoscaler.config.previousState to its URL" $field $state $ownNamespace) }}
{{- end }}
{{- end }}
{{- if and (or $values.standby $values.sharded) $config.previousState }}
{{- fail (printf "autoscaler.config.previousState: %v: must be empty with a standby or with shards: one pod moves the state. Set autoscaler.standby=false for this upgrade" $config.previousState) }}
{{- end }}
{{- if and (hasPrefix "kubernetes:" $installed) (not (include "drover.stateInAPIServer" .)) }}
{{- fail (printf "autoscaler.config.state: %v: the state is in %s, and would be lost. Set autoscaler.config.state to that to keep it there, or autoscaler.config.previousState to move it" $config.state $installed) }}
{{- end }}
{{- if and (regexMatch "^(s3|gs|azblob)://" $installed) (not (include "drover.bucket" .)) }}
{{- fail (printf "autoscaler.config.state: %v: the state is in %s, and would be lost. If an upgrade has lost your values, add --reset-then-reuse-values. To move the state, set autoscaler.config.previousState to that URL" $config.state $installed) }}
{{- end }}
{{- if and $values.sharded (dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" .Values.namespace "drover-autoscaler")) }}
{{- fail "autoscaler.sharded: true, but the autoscaler has a volume claim. First upgrade without it, which moves the state" }}
{{- end }}
{{- if and (include "drover.stateInAPIServer" .) (include "drover.live" .) (not .Values.crds.install) (not (.Capabilities.APIVersions.Has "state.drover.sh/v1alpha1")) }}
{{- fail "crds.install: false, but the cluster lacks the CRD stateobjects.state.drover.sh, in which the autoscaler stores its state. First apply the chart's folder crd" }}
{{- end }}
{{- end }}
{{- end }}

{{- include "drover.applyStandalone" . }}
{{- /* Helm does not upgrade CustomResourceDefinitions in a chart's folder crds. */}}
{{- range $path, $_ := .Files.Glob "crd/*.yaml" }}
{{- $install := $.Values.crds.install }}
{{- if not $install }}
{{- /* An upgrade deletes a CRD that leaves the release, unless the cluster's copy has the policy. So such a CRD gets the policy first. */}}
{{- $file := base $path | trimSuffix ".yaml" | split "_" }}
{{- $installed := dig "metadata" "annotations" dict (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" (print $file._1 "." $file._0)) }}
{{- $install = and (eq (get $installed "meta.helm.sh/release-name") $.Release.Name) (ne (get $installed "helm.sh/resource-policy") "keep") }}
{{- end }}
{{- if $install }}
{{- $start := "\nmetadata:\n  annotations:" }}
---
{{ $.Files.Get $path | trimPrefix "---\n" | replace $start (print $start (include "drover.keep" $ | nindent 4)) }}
{{- end }}
{{- end }}

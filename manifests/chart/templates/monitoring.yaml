{{- include "drover.applyStandalone" . }}
{{- if .Values.alerts.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: drover
  namespace: {{ .Values.namespace }}
  labels:
    app.kubernetes.io/part-of: drover
    {{- with .Values.alerts.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
  {{- $kueue := and .Values.manager.enabled (or .Values.kueue.enabled .Values.kueue.dispatcher) }}
  {{- /* The alerts of the group drover-manager are about the connection to the autoscaler. */}}
  {{- $groups := dict "drover-kueue" $kueue "drover-manager" (and .Values.manager.enabled (not .Values.kueue.standalone)) }}
  {{- range list "scheduler" "autoscaler" "coordinator" }}{{ $_ := set $groups (print "drover-" .) (include "drover.installs" (list $ .)) }}{{ end }}
  {{- range (.Files.Get "monitoring/alerts.yaml" | fromYaml).groups }}
  {{- if get $groups .name }}
  {{- $rules := list }}
  {{- range .rules }}
  {{- if or (ne .alert "DroverBindingWebhookUnreachable") (include "drover.bindingWebhook" $) }}{{ $rules = append $rules . }}{{ end }}
  {{- end }}
  {{- toYaml (list (set . "rules" $rules)) | nindent 2 }}
  {{- end }}
  {{- end }}
{{- end }}
{{- if .Values.dashboards.enabled }}
{{- range $path, $content := .Files.Glob "monitoring/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: drover-dashboard-{{ base $path | trimSuffix ".json" }}
  namespace: {{ $.Values.namespace }}
  labels:
    app.kubernetes.io/part-of: drover
    {{- toYaml $.Values.dashboards.labels | nindent 4 }}
data:
  drover-{{ base $path }}: |
    {{- toString $content | nindent 4 }}
{{- end }}
{{- end }}

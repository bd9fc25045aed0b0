{{- include "drover.applyStandalone" . }}
{{- /* Helm creates the namespace of the release. */}}
{{- if ne .Release.Namespace .Values.namespace }}
apiVersion: v1
kind: Namespace
metadata:
  name: {{ .Values.namespace }}
  annotations:
    {{- include "drover.keep" . | nindent 4 }}
  labels:
    app.kubernetes.io/part-of: drover
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/audit: restricted
    pod-security.kubernetes.io/warn: restricted
{{- end }}

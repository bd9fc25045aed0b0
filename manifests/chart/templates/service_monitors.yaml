{{- include "drover.applyStandalone" . }}
{{- if .Values.serviceMonitor.enabled }}
{{- range $name := list "scheduler" "manager" "autoscaler" "coordinator" }}
{{- if include "drover.installs" (list $ $name) }}
---
apiVersion: v1
kind: Service
metadata:
  name: drover-{{ $name }}-metrics
  namespace: {{ $.Values.namespace }}
  labels:
    app.kubernetes.io/name: drover-{{ $name }}-metrics
    app.kubernetes.io/part-of: drover
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: drover-{{ $name }}
  ports:
  - {name: metrics, port: 80, targetPort: metrics}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: drover-{{ $name }}
  namespace: {{ $.Values.namespace }}
  labels:
    app.kubernetes.io/part-of: drover
    {{- with $.Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: drover-{{ $name }}-metrics
  endpoints:
  - port: metrics
    honorLabels: true # some metrics have a label namespace, of a WatchGroup
    scheme: https
    # The certificates are self-signed.
    tlsConfig: {insecureSkipVerify: true}
    bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
{{- end }}
{{- end }}
{{- end }}

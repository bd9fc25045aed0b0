{{- include "drover.applyStandalone" . }}
{{- /* Allows connections to the addresses in the configuration. They may be outside of the cluster, so the policies have only ports. */}}
{{- $addresses := dict "drover-allow-traces" .Values.tracing.endpoint }}
{{- if and .Values.manager.enabled (not .Values.kueue.standalone) }}
{{- $_ := set $addresses "drover-manager" (include "drover.config" (list . "manager") | fromYaml).autoscaler.address }}
{{- end }}
{{- if .Values.autoscaler.enabled }}
{{- with (include "drover.config" (list . "autoscaler") | fromYaml).provider.grpc }}
{{- $_ := set $addresses "drover-autoscaler-provider" .address }}
{{- end }}
{{- end }}
{{- $pods := dict "drover-manager" "name: drover-manager" "drover-autoscaler-provider" "name: drover-autoscaler" }}
{{- range $name, $address := $addresses }}
{{- if $address }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ $.Values.namespace }}
  labels:
    app.kubernetes.io/part-of: drover
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/{{ get $pods $name | default "part-of: drover" }}
  policyTypes: [Egress]
  egress:
  - ports:
    - {protocol: TCP, port: {{ splitList ":" $address | last }}}
{{- end }}
{{- end }}

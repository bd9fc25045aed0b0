{{- include "drover.applyStandalone" . }}
{{- /* Lets the autoscaler get credentials for its bucket from the node's agent: that of EKS Pod Identity, or GKE's metadata server (the second
address is for Dataplane V2). IRSA and Azure's workload identity use port 443, which is open. */}}
{{- $agents := dict
  "s3" (dict "169.254.170.23/32" (list 80) "fd00:ec2::23/128" (list 80))
  "gs" (dict "169.254.169.252/32" (list 988) "169.254.169.254/32" (list 80))
}}
{{- $agent := get $agents (include "drover.bucket" .) }}
{{- if and .Values.autoscaler.enabled $agent }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: drover-autoscaler-identity
  namespace: {{ .Values.namespace }}
  labels:
    app.kubernetes.io/part-of: drover
spec:
  podSelector:
    matchExpressions:
    - {key: app.kubernetes.io/name, operator: In, values: [drover-autoscaler, drover-move-state]}
  policyTypes: [Egress]
  egress:
  {{- range $cidr, $ports := $agent }}
  - to:
    - ipBlock: {cidr: {{ quote $cidr }}}
    ports:
    {{- range $ports }}
    - {protocol: TCP, port: {{ . }}}
    {{- end }}
  {{- end }}
{{- end }}

{{- include "drover.applyStandalone" . }}
{{- /* Lets the autoscaler find Karpenter's pods and read their metrics, which have prices and availability. */}}
{{- if include "drover.nodePools" . }}
{{- $namespace := (include "drover.config" (list . "autoscaler") | fromYaml).provider.karpenter.nodePools.namespace }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-autoscaler-karpenter
  namespace: {{ quote $namespace }}
  labels:
    app.kubernetes.io/part-of: drover
rules:
- apiGroups: [""]
  resources: [pods]
  verbs: [list]
{{- if and (include "drover.servedFromElsewhere" .) (include "drover.metricsService" .) }}
- apiGroups: [""]
  resources: [services/proxy]
  resourceNames: ["{{ include "drover.metricsService" . }}:http-metrics"]
  verbs: [get]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-autoscaler-karpenter
  namespace: {{ quote $namespace }}
  labels:
    app.kubernetes.io/part-of: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-autoscaler-karpenter
subjects:
- kind: ServiceAccount
  name: drover-autoscaler
  namespace: {{ .Values.namespace }}
{{- if .Values.autoscaler.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: drover-autoscaler-karpenter
  namespace: {{ .Values.namespace }}
  labels:
    app.kubernetes.io/part-of: drover
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: drover-autoscaler
  policyTypes: [Egress]
  egress:
  - to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: {{ quote $namespace }}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: karpenter
    ports:
    - {protocol: TCP, port: http-metrics}
{{- end }}
{{- end }}

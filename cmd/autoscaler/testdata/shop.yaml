# A rendered chart. The word "private" marks what a scenario must not contain.
apiVersion: v1
kind: Secret
metadata: {name: private}
stringData: {password: private}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  annotations: {kubectl.kubernetes.io/last-applied-configuration: private}
spec:
  replicas: 6
  selector: {matchLabels: {app: web}}
  template:
    metadata:
      labels: {app: web}
      annotations: {checksum/secret: private}
    spec:
      imagePullSecrets: [{name: private}]
      containers:
      - name: web
        image: private
        command: [private]
        args: [private]
        env: [{name: TOKEN, value: private}]
        readinessProbe: {httpGet: {port: 80, path: /private}}
        resources: {requests: {cpu: "1", memory: 2Gi}}
      volumes:
      - {name: token, secret: {secretName: private}}
      - name: scratch
        ephemeral:
          volumeClaimTemplate:
            metadata: {annotations: {note: private}}
            spec: {storageClassName: fast, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: fast}
provisioner: ebs.csi.aws.com
parameters: {kmsKeyId: private}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, annotations: {note: private}}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers: [{name: db, image: private, resources: {limits: {cpu: "1", memory: 8Gi}}}]
  volumeClaimTemplates:
  - metadata: {name: data, annotations: {note: private}}
    spec: {storageClassName: gp3, accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: network}
spec:
  selector: {matchLabels: {app: network}}
  template:
    metadata: {labels: {app: network}}
    spec:
      hostNetwork: true
      priorityClassName: system-node-critical
      containers: [{name: agent, image: private, securityContext: {privileged: true}, resources: {requests: {cpu: 100m}}}]

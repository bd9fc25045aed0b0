apiVersion: v1
kind: Service
metadata:
  name: drover-scheduler
  namespace: fleet-system
  labels:
    app.kubernetes.io/name: drover-scheduler
    app.kubernetes.io/part-of: drover
spec:
  selector:
    app.kubernetes.io/name: drover-scheduler
    drover.sh/leader: "true" # the leader sets it, and removes it from the other pods
  ports:
  - name: webhook
    port: 10250
    targetPort: webhook

# Added to the lists of the scheduler's pod, unless scheduler.bindingWebhook is false. With pod.hostNetwork, the chart replaces the port.
container:
  args:
  - --binding-webhook-cert-dir=/etc/drover-tls
  - --binding-webhook-bind-address=:10250
  - --binding-webhook-service=fleet-system/drover-scheduler
  env:
  - name: POD_NAME
    valueFrom:
      fieldRef: {fieldPath: metadata.name}
  ports:
  - name: webhook
    containerPort: 10250 # the kubelet's port, which the firewalls of private clusters leave open for the API server
  volumeMounts:
  - name: tls
    mountPath: /etc/drover-tls
    readOnly: true
volumes:
- name: tls
  secret:
    secretName: drover-scheduler-tls
    optional: true # the scheduler does not wait for its certificate

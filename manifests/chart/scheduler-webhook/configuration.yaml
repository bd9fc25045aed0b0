# The scheduler's leader writes the webhook for bindings into this object, as soon as it has a certificate.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: drover-scheduler
  labels:
    app.kubernetes.io/part-of: drover

# A node with DRA devices expires ten times. The report that its successor is Ready may arrive before the roll-up with its devices.
# Each expiry still causes one launch.
# expect: launches == 11
until: 10h30m
policy: {replacement: {expireAfter: 1h}}
offerings:
- {name: gpu, cost: 1, allocatable: {cpu: "8", memory: 32Gi, deviceclass.resource.kubernetes.io/gpu.example.com: "2"}, domains: [{name: a, stock: 10}]}
nodes:
- {offering: gpu, launch: 10s, register: 10s, usable: 6s, devices: [{driver: gpu.example.com, count: 2, devices: [{name: gpu, attributes: {model: {string: big}}}]}]}
clusters:
- id: c
  scheduler: drover
  pods: {start: 5s, stop: 5s}
  objects:
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: gpu.example.com}, spec: {selectors: [{cel: {expression: 'device.driver == "gpu.example.com"'}}]}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: big, namespace: default}, spec: {spec: {devices: {requests: [{name: gpu, exactly: {deviceClassName: gpu.example.com, selectors: [{cel: {expression: 'device.attributes["gpu.example.com"].model == "big"'}}]}}]}}}}
events:
- {at: 0s, cluster: c, create: {name: gpu, replicas: 2, template: {spec: {resourceClaims: [{name: g, resourceClaimTemplateName: big}], containers: [{name: c, resources: {requests: {cpu: 50m}, claims: [{name: g}]}}]}}}}
- {at: 30m, cluster: c, fault: {kind: messagesLate, delay: 1s}}

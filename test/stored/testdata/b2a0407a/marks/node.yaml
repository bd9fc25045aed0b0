metadata:
  labels:
    node.kubernetes.io/exclude-from-external-load-balancers: drover
  annotations:
    fleet.lucy.sh/cordoned-by-reclaim: r-1
    fleet.lucy.sh/retiring: '{"savingPerHour":1.5,"evictionPrice":0.25}'
    fleet.lucy.sh/stays: '[{"reason":"Delay","message":"it is new","until":"2026-04-14T11:30:00Z"}]'
spec:
  unschedulable: true
  taints:
  - {key: fleet.lucy.sh/retiring, effect: PreferNoSchedule}
  - {key: fleet.lucy.sh/steering, effect: PreferNoSchedule}
  - {key: fleet.lucy.sh/closed, effect: NoSchedule}
  - {key: fleet.lucy.sh/reclaiming, value: r-1, effect: NoSchedule, timeAdded: "2026-04-14T10:30:00Z"}

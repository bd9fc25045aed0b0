# The conditions of workloads that collect, as they are stored. Do not change an entry: add one.
- form: v0.4.0, with a start
  firm: true
  conditions:
  - type: fleet.lucy.sh/CapacityChosen
    status: "False"
    reason: Collecting
    lastTransitionTime: "2026-03-01T12:05:00Z"
    message: |-
      flavor gpu: needs 4 × 8 nvidia.com/gpu in flavor gpu; 0 available, None
      start: it starts by 2026-03-01T13:02:41Z unless a higher priority arrives
- form: v0.4.0, without a start
  firm: false
  conditions:
  - type: fleet.lucy.sh/CapacityChosen
    status: "False"
    reason: Collecting
    lastTransitionTime: "2026-03-01T12:05:00Z"
    message: |-
      flavor gpu: needs 4 × 8 nvidia.com/gpu in flavor gpu; 0 available, None
      start: its start is unknown, as the time limits of the pods before it do not free enough room within a week
- form: FirmStart is True, whatever the message says
  firm: true
  conditions:
  - {type: fleet.lucy.sh/FirmStart, status: "True", reason: TimeLimits, lastTransitionTime: "2026-03-01T12:05:00Z"}
  - {type: fleet.lucy.sh/CapacityChosen, status: "False", reason: Collecting, lastTransitionTime: "2026-03-01T12:05:00Z", message: other words}
- form: the start is unknown for the moment
  firm: true
  conditions:
  - {type: fleet.lucy.sh/FirmStart, status: "False", reason: StartUnknown, lastTransitionTime: "2026-03-01T12:05:00Z"}
  - {type: fleet.lucy.sh/CapacityChosen, status: "False", reason: Collecting, lastTransitionTime: "2026-03-01T12:09:00Z", message: other words}
- form: FirmStart was left over during a rollback to v0.4.0
  firm: false
  conditions:
  - {type: fleet.lucy.sh/FirmStart, status: "True", reason: TimeLimits, lastTransitionTime: "2026-03-01T11:00:00Z"}
  - {type: fleet.lucy.sh/CapacityChosen, status: "False", reason: Collecting, lastTransitionTime: "2026-03-01T12:05:00Z", message: its start is unknown}

# More plugins for each profile of drover-scheduler from 1.37 on, where the pods of a PodGroup skip postFilter.
podGroupPostFilter:
  disabled:
  - name: DefaultPreemption
  enabled:
  - name: CapacityRequest # first: DefaultPreemption skips all later plugins if there is nothing to preempt
  - name: DefaultPreemption

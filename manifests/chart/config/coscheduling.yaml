# What coscheduling.enabled changes in the profiles of drover-scheduler.

# All profiles have to sort the queue with the same plugin and the same args.
queueSort:
  disabled:
  - name: PrioritySort
  enabled:
  - name: Coscheduling # keeps the members of a gang together
pluginConfig:
- name: Coscheduling
  args:
    permitWaitingTimeSeconds: 60
    # With a back-off, Coscheduling would also reject the gang when its last node becomes ready, and nothing would retry it after the back-off.
    podGroupBackoffSeconds: 0
# In the profile drover-scheduler, Coscheduling is the last plugin at these extension points. In postFilter it has to follow CapacityRequest,
# which looks at the members that wait on nodes before Coscheduling rejects them.
extensionPoints: [preFilter, postFilter, reserve, permit]

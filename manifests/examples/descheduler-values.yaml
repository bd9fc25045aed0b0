# Values for the descheduler's Helm chart (0.36), without the plugins LowNodeUtilization and RemoveDuplicates: see docs/node-removal.md.
# Helm replaces the whole list of profiles, so they repeat the defaults that stay.
deschedulerPolicy:
  profiles:
  - name: default
    pluginConfig:
    - name: RemovePodsViolatingNodeTaints
      args:
        excludedTaints: # they matter only with includePreferNoSchedule
        - fleet.lucy.sh/retiring
        - fleet.lucy.sh/steering
    - name: DefaultEvictor
      args:
        podProtections: {defaultDisabled: [PodsWithLocalStorage], extraEnabled: [PodsWithPVC]}
    - name: RemovePodsHavingTooManyRestarts
      args: {podRestartThreshold: 100, includingInitContainers: true}
    - name: RemovePodsViolatingNodeAffinity
      args: {nodeAffinityType: [requiredDuringSchedulingIgnoredDuringExecution]}
    - name: RemovePodsViolatingInterPodAntiAffinity
    - name: RemovePodsViolatingTopologySpreadConstraint
    plugins:
      balance:
        enabled: [RemovePodsViolatingTopologySpreadConstraint]
      deschedule:
        enabled:
        - RemovePodsViolatingNodeTaints
        - RemovePodsHavingTooManyRestarts
        - RemovePodsViolatingNodeAffinity
        - RemovePodsViolatingInterPodAntiAffinity

# A rules file of Prometheus. The chart creates a PrometheusRule with the groups of enabled components.
groups:
- name: drover-scheduler
  rules:
  - alert: DroverRequestsQueued
    expr: max by (source) (drover_demand_queue_depth) > 100
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: CapacityRequests are written too slowly.
      description: '{{ $value }} pods have waited in the queue of the {{ $labels.source }} for their CapacityRequests for 15 minutes.'
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverrequestsqueued
  - alert: DroverBindingWebhookUnreachable
    expr: max(drover_bindings_webhook_reachable) == 0 or absent(drover_bindings_webhook_reachable)
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The API server cannot reach the scheduler's webhook for bindings.
      description: >-
        Two schedulers can bind pods into the same free capacity, and the kubelet then fails one of them. Check that the Secret drover-scheduler-tls
        exists, and that the control plane can connect to the scheduler's pods. Or set scheduler.bindingWebhook=false.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverbindingwebhookunreachable
- name: drover-manager
  rules:
  - alert: DroverDemandNotSent
    expr: time() - max(drover_rollup_demand_timestamp_seconds) > 60 or absent(drover_rollup_demand_timestamp_seconds)
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: The autoscaler does not receive the current demand of the cluster.
      description: No demand report with current data has reached the autoscaler for 3 minutes. Pods that need new nodes stay pending.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverdemandnotsent
  - alert: DroverFellBack
    expr: max by (nodepool) (drover_nodepool_fallback) > 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: Karpenter launches the nodes of a NodePool that Drover has taken over.
      description: NodePool {{ $labels.nodepool }} has fallen back. Its pods get nodes, but the nodes that Drover has taken over are not consolidated.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverfellback
  - alert: DroverPodsWithoutRequest
    expr: max by (treatment) (drover_rollup_pods_without_request{treatment!="counted"}) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Pods get nodes neither from Drover nor from Karpenter.
      description: '{{ $value }} pods that need a node of a NodePool have no CapacityRequest, as they are {{ $labels.treatment }}.'
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverpodswithoutrequest
  - alert: DroverFeedDisconnected
    expr: max(drover_rollup_feed_connected) == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The manager does not receive the status stream of the autoscaler.
      description: Nodes are still launched, but UpcomingNodes, AvailableCapacity and the autoscaler's results are old, and no node is removed.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverfeeddisconnected
  - alert: DroverCertificateExpires
    expr: min by (certificate) (drover_rollup_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
    for: 10m
    labels: {severity: warning, program: manager}
    annotations:
      summary: A certificate of Drover's expires within two weeks.
      description: The certificate at {{ $labels.certificate }} of the manager expires in {{ $value | humanizeDuration }}.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#drovercertificateexpires
  - alert: DroverCapacityShort
    expr: max(drover_rollup_need_verdict{state="Short"}) > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: Pods need nodes that cannot be launched.
      description: '{{ $value }} needs have been short of capacity for 30 minutes.'
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#drovercapacityshort
  - alert: DroverObjectsLeftOut
    expr: max(drover_rollup_left_out_objects) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Pods are left out of the demand report.
      description: '{{ $value }} objects are invalid, or of namespaces that exceed their share of the demand report. No nodes are launched for them.'
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverobjectsleftout
  - alert: DroverEvictionsRefused
    expr: sum(increase(drover_rollup_evictions_total{result="refused"}[30m])) > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: PodDisruptionBudgets block drains.
      description: Evictions have been refused for more than an hour. Surplus nodes stay and cost money.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverevictionsrefused
- name: drover-kueue
  rules:
  - alert: DroverWorkloadWaitsLong
    expr: max by (cluster_queue) (drover_kueue_longest_wait_seconds) > 6 * 3600
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: A workload of Kueue has waited for more than six hours.
      description: A workload in ClusterQueue "{{ $labels.cluster_queue }}" has waited for {{ $value | humanizeDuration }}.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverworkloadwaitslong
- name: drover-autoscaler
  rules:
  - alert: DroverLaunchesFail
    expr: sum by (cluster) (drover_autoscaler_machines{state="Failed"}) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Launches of machines fail.
      description: Cluster {{ $labels.cluster }} has had failed machines for 15 minutes, {{ $value }} of them now.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverlaunchesfail
  - alert: DroverProviderRefusesCalls
    expr: sum by (verb) (rate(drover_autoscaler_provider_calls_total{result="refused"}[5m])) > 0
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: The provider refuses calls.
      description: The provider has refused calls of type {{ $labels.verb }} for 10 minutes.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverproviderrefusescalls
  - alert: DroverMachinesNotListed
    expr: sum(increase(drover_autoscaler_provider_surveys_total{result="error"}[2m])) > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: The provider does not list the machines of a cluster.
      description: After a start of the autoscaler, a cluster gets no nodes until its machines were listed.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#drovermachinesnotlisted
  - alert: DroverTerminationsFail
    expr: max by (cluster) (drover_autoscaler_failed_terminations) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The provider fails to terminate machines.
      description: '{{ $value }} machines of cluster {{ $labels.cluster }} may still run, and cost money.'
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverterminationsfail
  - alert: DroverFileIgnored
    expr: max by (file) (drover_autoscaler_file_ignored) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: The autoscaler ignores a changed file.
      description: The {{ $labels.file }} file is invalid. The last valid one is used, but only until the next restart, which will fail.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverfileignored
  - alert: DroverCertificateExpires
    expr: min by (certificate) (drover_autoscaler_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
    for: 10m
    labels: {severity: warning, program: autoscaler}
    annotations:
      summary: A certificate of Drover's expires within two weeks.
      description: The certificate at {{ $labels.certificate }} of the autoscaler expires in {{ $value | humanizeDuration }}.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#drovercertificateexpires
  - alert: DroverClusterSilent
    expr: max by (cluster) (drover_autoscaler_cluster_silent) == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: A cluster has stopped sending its demand.
      description: Cluster {{ $labels.cluster }} sends no demand reports. It keeps its nodes and gets no new ones.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverclustersilent
  - alert: DroverClusterUnreachable
    expr: max by (cluster) (drover_autoscaler_cluster_unreachable) == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: The autoscaler cannot reach a cluster's API server.
      description: Drover launches and removes no nodes in cluster {{ $labels.cluster }}.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverclusterunreachable
  - alert: DroverNodeOverdue
    expr: max by (cluster) (drover_autoscaler_longest_overdue_seconds) > 86400
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: A node that has to be replaced is still in service.
      description: A node of cluster {{ $labels.cluster }} has been expired or outdated for {{ $value | humanizeDuration }}.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#drovernodeoverdue
  - alert: DroverNodeUnmatched
    expr: max by (cluster) (drover_autoscaler_unmatched_nodes) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: A Ready Node matches no machine.
      description: Cluster {{ $labels.cluster }} has {{ $value }} Nodes with Drover's label that are never drained or replaced.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#drovernodeunmatched
  - alert: DroverLaunchesUnused
    expr: max by (cluster) (drover_autoscaler_slowed_launches) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: New nodes get no pods, so launches are slowed down.
      description: In cluster {{ $labels.cluster }}, launches for {{ $value }} needs or nodes pause.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverlaunchesunused
  - alert: DroverRepairsHeld
    expr: max by (cluster) (drover_autoscaler_cluster_repairs_held) == 1
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: Too many nodes are not Ready.
      description: Cluster {{ $labels.cluster }} has more such nodes than may be replaced at a time. After 90 minutes, they are terminated one by one.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverrepairsheld
  - alert: DroverNodeNotRepaired
    expr: max by (cluster, node, claim) (drover_autoscaler_kept_node{state="NotReady"}) == 1
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: A node is not Ready, and Drover must not repair it.
      description: >-
        Node {{ $labels.node }} of cluster {{ $labels.cluster }} waits for you.
        It has the local volume of the claim "{{ $labels.claim }}", or a protecting annotation if that name is empty.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#drovernodenotrepaired
  - alert: DroverClaimKeepsNode
    expr: max by (cluster, node, claim) (drover_autoscaler_kept_node{state!="NotReady", claim!=""}) == 1
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: A local volume keeps a node that is empty or has to be replaced.
      description: Node {{ $labels.node }} of cluster {{ $labels.cluster }} stays for the local volume of the claim {{ $labels.claim }}.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverclaimkeepsnode
  - alert: DroverDrainsStopped
    expr: max by (cluster) (drover_autoscaler_cluster_drains_stopped) == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: Evicted pods of several workloads have no replacement pods.
      description: In cluster {{ $labels.cluster }}, consolidations and node replacements are stopped until new pods become Ready, in one namespace or in all.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverdrainsstopped
  - alert: DroverDemandRefused
    expr: sum(increase(drover_autoscaler_rollups_total{result=~"refused|invalid"}[2m])) > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: The autoscaler refuses a manager's demand.
      description: Two managers have the same cluster ID, or one sends invalid demand reports. The refused one gets no nodes.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverdemandrefused
  - alert: DroverStateNotStored
    expr: increase(drover_autoscaler_store_errors_total[5m]) > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: The autoscaler cannot write its state.
      description: Writes to the state store have failed for 5 minutes. Demand reports of these clusters are refused.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverstatenotstored
  - alert: DroverStateCorrupt
    expr: max by (cluster) (drover_autoscaler_cluster_state_corrupt) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: The stored state of a cluster cannot be read.
      description: Nothing is launched or terminated for cluster {{ $labels.cluster }}.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverstatecorrupt
- name: drover-coordinator
  rules:
  - alert: DroverObjectsUnowned
    expr: max by (namespace, group) (drover_watchgroup_unowned_seconds) > 60
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: Objects of a WatchGroup are not reconciled.
      description: Shards of WatchGroup {{ $labels.namespace }}/{{ $labels.group }} have had no owner for {{ $value | humanizeDuration }}.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverobjectsunowned
  - alert: DroverCertificateExpires
    expr: min by (certificate) (drover_watchgroup_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
    for: 10m
    labels: {severity: warning, program: coordinator}
    annotations:
      summary: A certificate of Drover's expires within two weeks.
      description: The certificate at {{ $labels.certificate }} of the coordinator expires in {{ $value | humanizeDuration }}.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#drovercertificateexpires
  - alert: DroverObjectsUnlabelled
    expr: max by (namespace, group) (drover_watchgroup_oldest_unlabelled_seconds) > 60
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: Objects of a WatchGroup have no label, so no member sees them.
      description: An object of WatchGroup {{ $labels.namespace }}/{{ $labels.group }} has had no label for {{ $value | humanizeDuration }}.
      runbook_url: https://github.com/drover-sh/drover/blob/main/docs/alerts.md#droverobjectsunlabelled

# For `promtool test rules`. Of two replicas, b does not lead.
rule_files: [../../../manifests/chart/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
- name: nothing fires for short faults
  interval: 1m
  input_series:
  - {series: 'drover_demand_queue_depth{source="scheduler"}', values: 0x30 5000x10 90x80}
  - {series: drover_bindings_webhook_reachable, values: 1x30 0x5 1x90}
  - {series: 'drover_rollup_demand_timestamp_seconds{instance="a"}', values: 0+60x30 1800x2 2040+60x90}
  - {series: 'drover_rollup_demand_timestamp_seconds{instance="b"}', values: 0x120}
  - {series: 'drover_rollup_feed_connected{instance="a"}', values: 1x30 0x3 1x90}
  - {series: 'drover_rollup_feed_connected{instance="b"}', values: 0x120}
  - {series: 'drover_rollup_need_verdict{state="Short"}', values: 0x30 2x20 0x70}
  - {series: 'drover_rollup_need_verdict{state="InFlight"}', values: 2x120}
  - {series: 'drover_nodepool_fallback{nodepool="general"}', values: 0x30 1 0x90}
  - {series: 'drover_rollup_pods_without_request{treatment="counted"}', values: 1x120}
  - {series: drover_rollup_left_out_objects, values: 0x30 1x5 0x90}
  - {series: 'drover_rollup_evictions_total{result="refused"}', values: 0x30 9x90}
  - {series: 'drover_rollup_evictions_total{result="evicted"}', values: 0+1x120}
  - {series: 'drover_kueue_longest_wait_seconds{cluster_queue="training"}', values: 18000+60x65 0x55}
  - {series: 'drover_autoscaler_machines{cluster="east",state="Failed"}', values: 0x30 1x10 0x80}
  - {series: 'drover_autoscaler_machines{cluster="east",state="Active"}', values: 9x120}
  - {series: 'drover_autoscaler_provider_calls_total{verb="launch",result="refused"}', values: 0x30 3x90}
  - {series: 'drover_autoscaler_provider_calls_total{verb="launch",result="accepted"}', values: 0+1x120}
  - {series: 'drover_autoscaler_failed_terminations{cluster="east"}', values: 0x30 1x5 0x90}
  - {series: 'drover_autoscaler_file_ignored{file="offerings"}', values: 0x30 1x2 0x90}
  - {series: 'drover_rollup_certificate_expiry_timestamp_seconds{certificate="autoscaler.tls.certFile"}', values: 1296000x120}
  - {series: 'drover_autoscaler_certificate_expiry_timestamp_seconds{certificate="tls.certFile"}', values: 1296000x120}
  - {series: 'drover_watchgroup_certificate_expiry_timestamp_seconds{certificate="webhook.certFile"}', values: 1296000x120}
  - {series: 'drover_autoscaler_cluster_silent{cluster="east"}', values: 0x30 1x2 0x90}
  - {series: 'drover_autoscaler_cluster_unreachable{cluster="east"}', values: 0x30 1x2 0x90}
  - {series: 'drover_autoscaler_longest_overdue_seconds{cluster="east"}', values: 0+60x120}
  - {series: 'drover_autoscaler_unmatched_nodes{cluster="east"}', values: 0x30 1x2 0x90}
  - {series: 'drover_autoscaler_slowed_launches{cluster="east"}', values: 0x30 1x2 0x90}
  - {series: 'drover_autoscaler_cluster_repairs_held{cluster="east"}', values: 0x30 1x5 0x90}
  - {series: 'drover_autoscaler_kept_node{cluster="east",node="a",claim="shop/db",state="NotReady"}', values: _x30 1x5 stale}
  - {series: 'drover_autoscaler_kept_node{cluster="east",node="b",claim="shop/old",state="Empty"}', values: _x30 1x30 stale}
  - {series: 'drover_autoscaler_cluster_drains_stopped{cluster="east"}', values: 0x30 1x2 0x90}
  - {series: drover_autoscaler_store_errors_total, values: 0x30 1x90}
  - {series: 'drover_autoscaler_rollups_total{result="refused"}', values: 0x30 1x90}
  - {series: 'drover_autoscaler_provider_surveys_total{result="error"}', values: 0x30 1x90}
  - {series: 'drover_autoscaler_cluster_state_corrupt{cluster="east"}', values: 0x30 1 0x90}
  - {series: 'drover_watchgroup_unowned_seconds{namespace="n",group="g"}', values: 0x30 15 75 0x90}
  - {series: 'drover_watchgroup_oldest_unlabelled_seconds{namespace="n",group="g"}', values: 0x30 0+60x4 0x90}
  promql_expr_test:
  - expr: count_over_time(ALERTS{alertstate="firing"}[2h])
    eval_time: 2h
- name: every fault that lasts fires its alert, and no other
  interval: 1m
  input_series:
  - {series: 'drover_demand_queue_depth{source="scheduler"}', values: 0+50x120}
  - {series: 'drover_rollup_demand_timestamp_seconds{instance="a"}', values: 60x120}
  - {series: 'drover_rollup_demand_timestamp_seconds{instance="b"}', values: 0x120}
  - {series: 'drover_rollup_feed_connected{instance="a"}', values: 0x120}
  - {series: 'drover_rollup_need_verdict{state="Short"}', values: 2x120}
  - {series: 'drover_nodepool_fallback{nodepool="general"}', values: 1x120}
  - {series: 'drover_rollup_pods_without_request{treatment="over_quota"}', values: 1x120}
  - {series: drover_rollup_left_out_objects, values: 1x120}
  - {series: 'drover_rollup_evictions_total{result="refused"}', values: 0+5x120}
  - {series: 'drover_kueue_longest_wait_seconds{cluster_queue="training"}', values: 18000+60x120}
  - {series: 'drover_kueue_longest_wait_seconds{cluster_queue="idle"}', values: 0x120}
  - {series: 'drover_autoscaler_machines{cluster="east",state="Failed"}', values: 1x120}
  - {series: 'drover_autoscaler_provider_calls_total{verb="launch",result="refused"}', values: 0+1x120}
  - {series: 'drover_autoscaler_failed_terminations{cluster="east"}', values: 1x120}
  - {series: 'drover_autoscaler_file_ignored{file="offerings"}', values: 1x120}
  - {series: 'drover_autoscaler_file_ignored{file="configuration"}', values: 1x60 0x60}
  - {series: 'drover_rollup_certificate_expiry_timestamp_seconds{certificate="autoscaler.tls.certFile"}', values: 1123200x120}
  - {series: 'drover_autoscaler_certificate_expiry_timestamp_seconds{certificate="tls.certFile"}', values: 1123200x120}
  - {series: 'drover_watchgroup_certificate_expiry_timestamp_seconds{certificate="webhook.certFile"}', values: 1123200x120}
  - {series: 'drover_autoscaler_cluster_silent{cluster="east"}', values: 1x120}
  - {series: 'drover_autoscaler_cluster_unreachable{cluster="east"}', values: 1x120}
  - {series: 'drover_autoscaler_longest_overdue_seconds{cluster="east"}', values: 86400+60x120}
  - {series: 'drover_autoscaler_unmatched_nodes{cluster="east"}', values: 1x120}
  - {series: 'drover_autoscaler_slowed_launches{cluster="east"}', values: 1x120}
  - {series: 'drover_autoscaler_cluster_repairs_held{cluster="east"}', values: 1x120}
  - {series: 'drover_autoscaler_kept_node{cluster="east",node="a",claim="shop/db",state="NotReady"}', values: 1x120}
  - {series: 'drover_autoscaler_kept_node{cluster="east",node="b",claim="shop/old",state="Empty"}', values: 1x120}
  - {series: 'drover_autoscaler_cluster_drains_stopped{cluster="east"}', values: 1x120}
  - {series: drover_bindings_webhook_reachable, values: 0x120}
  - {series: drover_autoscaler_store_errors_total, values: 0+1x120}
  - {series: 'drover_autoscaler_rollups_total{result="refused"}', values: 0+1x120}
  - {series: 'drover_autoscaler_provider_surveys_total{result="error"}', values: 0+1x120}
  - {series: 'drover_autoscaler_cluster_state_corrupt{cluster="east"}', values: 1x120}
  - {series: 'drover_watchgroup_unowned_seconds{namespace="n",group="g"}', values: 0+60x120}
  - {series: 'drover_watchgroup_oldest_unlabelled_seconds{namespace="n",group="g"}', values: 0+60x120}
  promql_expr_test:
  - expr: ALERTS{alertstate="firing"}
    eval_time: 2h
    exp_samples:
    - {value: 1, labels: 'ALERTS{alertname="DroverRequestsQueued",alertstate="firing",severity="warning",source="scheduler"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverBindingWebhookUnreachable",alertstate="firing",severity="warning"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverDemandNotSent",alertstate="firing",severity="critical"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverFellBack",alertstate="firing",severity="warning",nodepool="general"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverPodsWithoutRequest",alertstate="firing",severity="warning",treatment="over_quota"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverFeedDisconnected",alertstate="firing",severity="warning"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverCapacityShort",alertstate="firing",severity="warning"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverObjectsLeftOut",alertstate="firing",severity="warning"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverEvictionsRefused",alertstate="firing",severity="warning"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverWorkloadWaitsLong",alertstate="firing",severity="warning",cluster_queue="training"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverLaunchesFail",alertstate="firing",severity="warning",cluster="east"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverProviderRefusesCalls",alertstate="firing",severity="critical",verb="launch"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverFileIgnored",alertstate="firing",severity="warning",file="offerings"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverTerminationsFail",alertstate="firing",severity="warning",cluster="east"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverCertificateExpires",alertstate="firing",severity="warning",program="manager",certificate="autoscaler.tls.certFile"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverCertificateExpires",alertstate="firing",severity="warning",program="autoscaler",certificate="tls.certFile"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverCertificateExpires",alertstate="firing",severity="warning",program="coordinator",certificate="webhook.certFile"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverClusterSilent",alertstate="firing",severity="critical",cluster="east"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverClusterUnreachable",alertstate="firing",severity="critical",cluster="east"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverNodeOverdue",alertstate="firing",severity="warning",cluster="east"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverNodeUnmatched",alertstate="firing",severity="warning",cluster="east"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverLaunchesUnused",alertstate="firing",severity="warning",cluster="east"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverRepairsHeld",alertstate="firing",severity="critical",cluster="east"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverNodeNotRepaired",alertstate="firing",severity="critical",cluster="east",node="a",claim="shop/db"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverClaimKeepsNode",alertstate="firing",severity="warning",cluster="east",node="b",claim="shop/old"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverDrainsStopped",alertstate="firing",severity="critical",cluster="east"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverDemandRefused",alertstate="firing",severity="critical"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverMachinesNotListed",alertstate="firing",severity="critical"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverStateNotStored",alertstate="firing",severity="critical"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverStateCorrupt",alertstate="firing",severity="critical",cluster="east"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverObjectsUnowned",alertstate="firing",severity="critical",namespace="n",group="g"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverObjectsUnlabelled",alertstate="firing",severity="critical",namespace="n",group="g"}'}
- name: a cluster without a manager sends no demand, and one without a scheduler has no webhook
  interval: 1m
  promql_expr_test:
  - expr: ALERTS{alertstate="firing"}
    eval_time: 10m
    exp_samples:
    - {value: 1, labels: 'ALERTS{alertname="DroverBindingWebhookUnreachable",alertstate="firing",severity="warning"}'}
    - {value: 1, labels: 'ALERTS{alertname="DroverDemandNotSent",alertstate="firing",severity="critical"}'}

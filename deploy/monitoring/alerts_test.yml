# Tests for `promtool test rules`. Each problem starts in minute 30.
rule_files:
  - alerts.yml
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="cairn",instance="n1"}'
        values: 1x29 0x60
    alert_rule_test:
      - {alertname: CairnNodeDown, eval_time: 30m, exp_alerts: []}
      - alertname: CairnNodeDown
        eval_time: 34m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning, instance: "n1"}
            exp_annotations:
              summary: "Prometheus cannot reach n1."
              description: "Check the node's process, its HTTP port, and the credentials of Prometheus."
  - interval: 1m
    input_series:
      - series: 'cairn_nodes{job="cairn",instance="n1"}'
        values: 3x90
      - series: 'cairn_nodes_live{job="cairn",instance="n1"}'
        values: 3x29 2x60
    alert_rule_test:
      - {alertname: CairnNodesMissing, eval_time: 31m, exp_alerts: []}
      - alertname: CairnNodesMissing
        eval_time: 35m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning}
            exp_annotations:
              summary: "The cluster has lost contact with 1 of its nodes."
              description: "Run cairnctl status, and restart or replace the missing nodes."
  - interval: 1m
    input_series:
      - series: 'cairn_quorum{job="cairn",instance="n1"}'
        values: 1x29 0x60
    alert_rule_test:
      - {alertname: CairnQuorumLost, eval_time: 30m, exp_alerts: []}
      - alertname: CairnQuorumLost
        eval_time: 34m
        exp_alerts:
          - exp_labels: {job: cairn, severity: critical, instance: "n1"}
            exp_annotations:
              summary: "n1 cannot reach a majority of the nodes."
              description: "The node serves no statements. Check the network and the other nodes."
  - interval: 1m
    input_series:
      - series: 'cairn_group_leads{job="cairn",instance="n1",group="2"}'
        values: 1x29 0x60
    alert_rule_test:
      - {alertname: CairnGroupWithoutLeader, eval_time: 30m, exp_alerts: []}
      - alertname: CairnGroupWithoutLeader
        eval_time: 34m
        exp_alerts:
          - exp_labels: {job: cairn, severity: critical, group: "2"}
            exp_annotations:
              summary: "Raft group 2 has no leader."
              description: "Its tables are unavailable. cairnctl status names them."
  - interval: 1m
    input_series:
      - series: 'cairn_groups_under_replicated{job="cairn",instance="n1"}'
        values: 0x29 4x60
    alert_rule_test:
      - {alertname: CairnUnderReplicated, eval_time: 44m, exp_alerts: []}
      - alertname: CairnUnderReplicated
        eval_time: 48m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning}
            exp_annotations:
              summary: "Some Raft groups have too few working replicas."
              description: "Another failure may make data unavailable. Restart or add a node."
  - interval: 1m
    input_series:
      - series: 'cairn_follower_lag_entries{job="cairn",instance="n1",follower="3"}'
        values: 900x29 5000x60
    alert_rule_test:
      - {alertname: CairnFollowerLagging, eval_time: 34m, exp_alerts: []}
      - alertname: CairnFollowerLagging
        eval_time: 38m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning, follower: "3"}
            exp_annotations:
              summary: "Node 3 is more than 1,000 log entries behind."
              description: "Check that node's disk and network."
  - interval: 1m
    input_series:
      - series: 'cairn_trouble{job="cairn",instance="n1",kind="clock"}'
        values: 0x29 1x60
    alert_rule_test:
      - {alertname: CairnNodeProblem, eval_time: 34m, exp_alerts: []}
      - alertname: CairnNodeProblem
        eval_time: 38m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning, instance: "n1", kind: "clock"}
            exp_annotations:
              summary: "n1 reports the problem clock."
              description: "cairnctl status describes the problem."
  - interval: 1m
    input_series:
      - series: 'cairn_disk_bytes{job="cairn",instance="n1"}'
        values: 100x90
      - series: 'cairn_disk_free_bytes{job="cairn",instance="n1"}'
        values: 6x29 4x60
    alert_rule_test:
      - {alertname: CairnDiskAlmostFull, eval_time: 31m, exp_alerts: []}
      - alertname: CairnDiskAlmostFull
        eval_time: 35m
        exp_alerts:
          - exp_labels: {job: cairn, severity: critical, instance: "n1"}
            exp_annotations:
              summary: "The disk of n1 is more than 95% full."
              description: "The node cannot write when its disk is full. Enlarge the disk or add nodes."
  - interval: 1m
    input_series:
      - series: 'cairn_disk_bytes{job="cairn",instance="n1"}'
        values: 1000x90
      - series: 'cairn_disk_free_bytes{job="cairn",instance="n1"}'
        values: 390x29 350-5x60
    alert_rule_test:
      - {alertname: CairnDiskFilling, eval_time: 59m, exp_alerts: []}
      - alertname: CairnDiskFilling
        eval_time: 63m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning, instance: "n1"}
            exp_annotations:
              summary: "The disk of n1 will be full within a day."
              description: "Find the growing table with cairnctl status, enlarge the disk, or add nodes."
  - interval: 1m
    input_series:
      - series: 'cairn_corrupt_blocks_total{job="cairn",instance="n1"}'
        values: 0x29 1x60
    alert_rule_test:
      - {alertname: CairnCorruption, eval_time: 29m, exp_alerts: []}
      - alertname: CairnCorruption
        eval_time: 33m
        exp_alerts:
          - exp_labels: {job: cairn, severity: critical, instance: "n1"}
            exp_annotations:
              summary: "n1 has read corrupt data from its disk."
              description: "Run cairnctl check, and test the hardware."
  - interval: 1m
    input_series:
      - series: 'cairn_bugs_total{job="cairn",instance="n1"}'
        values: 0x29 1x60
    alert_rule_test:
      - {alertname: CairnInternalError, eval_time: 29m, exp_alerts: []}
      - alertname: CairnInternalError
        eval_time: 33m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning, instance: "n1"}
            exp_annotations:
              summary: "A statement on n1 failed with an internal error."
              description: "Report it with the output of cairnctl debug bundle."
  - interval: 1m
    input_series:
      - series: 'cairn_sql_statements_queued{job="cairn",instance="n1"}'
        values: 0x29 7x60
    alert_rule_test:
      - {alertname: CairnOverloaded, eval_time: 44m, exp_alerts: []}
      - alertname: CairnOverloaded
        eval_time: 48m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning, instance: "n1"}
            exp_annotations:
              summary: "Statements on n1 keep waiting for CPU or memory."
              description: "Find the expensive statements with cairnctl top."
  - interval: 1m
    input_series:
      - series: 'cairn_backup_interval_seconds{job="cairn",instance="n1"}'
        values: 0x29 3600x60
      - series: 'cairn_backup_age_seconds{job="cairn",instance="n1"}'
        values: 9000+60x90
    alert_rule_test:
      - {alertname: CairnBackupOverdue, eval_time: 39m, exp_alerts: []}
      - alertname: CairnBackupOverdue
        eval_time: 43m
        exp_alerts:
          - exp_labels: {job: cairn, severity: critical}
            exp_annotations:
              summary: "The last backup is older than two intervals of the schedule."
              description: "Run cairnctl backup status."
  - interval: 1m
    input_series:
      - series: 'cairn_backup_interval_seconds{job="cairn",instance="n1"}'
        values: 0x90
      - series: 'cairn_backup_age_seconds{job="cairn",instance="n1"}'
        values: -1x70 60x20
    alert_rule_test:
      - {alertname: CairnNoBackups, eval_time: 75m, exp_alerts: []}
      - alertname: CairnNoBackups
        eval_time: 65m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning}
            exp_annotations:
              summary: "The cluster has no backup schedule, and no backup from the last week."
              description: "Declare one with cairnctl backup schedule."
  - interval: 1m
    input_series:
      - series: 'cairn_backup_failing{job="cairn",instance="n1"}'
        values: 0x29 1x60
    alert_rule_test:
      - {alertname: CairnBackupFailing, eval_time: 44m, exp_alerts: []}
      - alertname: CairnBackupFailing
        eval_time: 48m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning}
            exp_annotations:
              summary: "Scheduled backups are failing."
              description: "cairnctl backup status gives the cause."
  - interval: 1m
    input_series:
      - series: 'cairn_standby_lag_seconds{job="cairn",instance="n1"}'
        values: 5x29 300x60
    alert_rule_test:
      - {alertname: CairnStandbyLagging, eval_time: 34m, exp_alerts: []}
      - alertname: CairnStandbyLagging
        eval_time: 37m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning}
            exp_annotations:
              summary: "The standby is more than a minute behind its primary."
              description: "Run cairnctl standby status here, and cairnctl backup status on the primary."
  - interval: 1m
    input_series:
      - series: 'cairn_standby_failing{job="cairn",instance="n1"}'
        values: 0x29 1x60
    alert_rule_test:
      - {alertname: CairnStandbyFailing, eval_time: 34m, exp_alerts: []}
      - alertname: CairnStandbyFailing
        eval_time: 37m
        exp_alerts:
          - exp_labels: {job: cairn, severity: critical}
            exp_annotations:
              summary: "The standby cannot follow its archive."
              description: "cairnctl standby status gives the cause."
  - interval: 1m
    input_series:
      - series: 'cairn_cluster_role{job="cairn",instance="n1"}'
        values: 1x29 2x60
    alert_rule_test:
      - {alertname: CairnClusterDemoted, eval_time: 39m, exp_alerts: []}
      - alertname: CairnClusterDemoted
        eval_time: 42m
        exp_alerts:
          - exp_labels: {job: cairn, severity: critical}
            exp_annotations:
              summary: "The cluster is demoted. It accepts no writes and follows no primary."
              description: "Finish or cancel the switchover, or run cairnctl standby follow."
  - interval: 1m
    input_series:
      - series: 'cairn_oldest_snapshot_age_seconds{job="cairn",instance="n1"}'
        values: 0x29 4000x60
    alert_rule_test:
      - {alertname: CairnOldSnapshot, eval_time: 44m, exp_alerts: []}
      - alertname: CairnOldSnapshot
        eval_time: 48m
        exp_alerts:
          - exp_labels: {job: cairn, severity: warning}
            exp_annotations:
              summary: "A snapshot has kept dead rows for more than an hour."
              description: "Look for an old transaction in pg_stat_activity, or for a running backup."
  - interval: 1m
    input_series:
      - series: 'cairn_subscription_failing{job="cairn",instance="n1",subscription="shop.feed"}'
        values: 0x29 1x60
      - series: 'cairn_subscription_failing{job="cairn2",instance="n2"}'
        values: 0x90
    alert_rule_test:
      - {alertname: CairnSubscriptionFailing, eval_time: 34m, exp_alerts: []}
      - alertname: CairnSubscriptionFailing
        eval_time: 38m
        exp_alerts:
          - exp_labels: {job: cairn, subscription: shop.feed, severity: critical}
            exp_annotations:
              summary: "An error has stopped the subscription shop.feed."
              description: "Run cairnctl status, or read the error on the console's Jobs page."
  - interval: 1m
    input_series:
      - series: 'cairn_subscription_lag_seconds{job="cairn",instance="n1",subscription="shop.feed"}'
        values: 0x29 301x60
      - series: 'cairn_subscription_lag_seconds{job="cairn2",instance="n2"}'
        values: 0x90
    alert_rule_test:
      - {alertname: CairnSubscriptionLagging, eval_time: 39m, exp_alerts: []}
      - alertname: CairnSubscriptionLagging
        eval_time: 43m
        exp_alerts:
          - exp_labels: {job: cairn, subscription: shop.feed, severity: warning}
            exp_annotations:
              summary: "The subscription shop.feed is more than five minutes behind."
              description: "Look for an error with cairnctl status, or for a lock wait in pg_stat_activity."
  - interval: 1m
    input_series:
      - series: 'cairn_subscription_enabled{job="cairn",instance="n1",subscription="shop.feed"}'
        values: 1x29 0x60
      - series: 'cairn_subscription_enabled{job="cairn2",instance="n2"}'
        values: 0x90
    alert_rule_test:
      - {alertname: CairnSubscriptionDisabled, eval_time: 59m, exp_alerts: []}
      - alertname: CairnSubscriptionDisabled
        eval_time: 63m
        exp_alerts:
          - exp_labels: {job: cairn, subscription: shop.feed, severity: warning}
            exp_annotations:
              summary: "The subscription shop.feed is disabled."
              description: "Its publisher may be keeping its log. Enable the subscription or drop it."
  - interval: 1m
    input_series:
      - series: 'cairn_memory_cancellations_total{job="cairn",instance="n1"}'
        values: 0x90
      - series: 'cairn_memory_refusals_total{job="cairn",instance="n1",account="locks"}'
        values: 0x29 1+1x60
    alert_rule_test:
      - {alertname: CairnMemoryShort, eval_time: 34m, exp_alerts: []}
      - alertname: CairnMemoryShort
        eval_time: 38m
        exp_alerts:
          - exp_labels: {job: cairn, instance: n1, severity: warning}
            exp_annotations:
              summary: "n1 refuses or cancels work because it is short of memory."
              description: "See the view cairn_memory for what holds the memory, or give the node more."
  - interval: 1m
    input_series:
      - series: 'cairn_memory_limit_bytes{job="cairn",instance="n1"}'
        values: 100x90
      - series: 'cairn_memory_unexplained_bytes{job="cairn",instance="n1"}'
        values: 5x29 20x60
    alert_rule_test:
      - {alertname: CairnMemoryUnexplained, eval_time: 34m, exp_alerts: []}
      - alertname: CairnMemoryUnexplained
        eval_time: 38m
        exp_alerts:
          - exp_labels: {job: cairn, instance: n1, severity: warning}
            exp_annotations:
              summary: "More than a tenth of the memory of n1 belongs to no account."
              description: "This may be a leak. Report it with the rows of cairn_memory, and restart the node if it grows."
  - interval: 1m
    input_series:
      - series: 'cairn_replication_slot_stalled{job="cairn",instance="n1",slot="feed"}'
        values: 0x29 1x60
      - series: 'cairn_replication_slot_stalled{job="cairn2",instance="n2"}'
        values: 0x90
    alert_rule_test:
      - {alertname: CairnSlotStalled, eval_time: 34m, exp_alerts: []}
      - alertname: CairnSlotStalled
        eval_time: 38m
        exp_alerts:
          - exp_labels: {job: cairn, slot: feed, severity: warning}
            exp_annotations:
              summary: "The consumer of the replication slot feed has stopped or is far behind."
              description: "Restart the consumer, raise max_slot_wal_keep_size, or drop the slot."
  - interval: 1m
    input_series:
      - series: 'cairn_replication_slot_lost{job="cairn",instance="n1",slot="feed"}'
        values: 0x29 1x60
      - series: 'cairn_replication_slot_lost{job="cairn2",instance="n2"}'
        values: 0x90
    alert_rule_test:
      - {alertname: CairnSlotLost, eval_time: 30m, exp_alerts: []}
      - alertname: CairnSlotLost
        eval_time: 34m
        exp_alerts:
          - exp_labels: {job: cairn, slot: feed, severity: critical}
            exp_annotations:
              summary: "The replication slot feed is lost."
              description: "Drop it, and let its consumer copy the tables again."
  - interval: 1m
    input_series:
      - series: 'cairn_link_broken{job="cairn",instance="n1",peer="2"}'
        values: 0x29 1x60
    alert_rule_test:
      - {alertname: CairnLinkBroken, eval_time: 31m, exp_alerts: []}
      - alertname: CairnLinkBroken
        eval_time: 34m
        exp_alerts:
          - exp_labels: {job: cairn, instance: n1, peer: "2", severity: warning}
            exp_annotations:
              summary: "n1 cannot reach node 2 directly."
              description: "Check the firewalls, the routes and the MTU between the two nodes."
  - interval: 1m
    input_series:
      - series: 'cairn_regions{job="cairn",instance="n1"}'
        values: 3x90
      - series: 'cairn_regions_live{job="cairn",instance="n1"}'
        values: 3x29 2x60
      - series: 'cairn_tablespace_policy_unmet{job="cairn",instance="n1",tablespace="eu"}'
        values: 0x29 1x60
    alert_rule_test:
      - {alertname: CairnRegionDown, eval_time: 29m, exp_alerts: []}
      - alertname: CairnRegionDown
        eval_time: 33m
        exp_alerts:
          - exp_labels: {job: cairn, severity: critical}
            exp_annotations:
              summary: "No node of cairn reaches all regions."
              description: "cairnctl status shows the region, and the tablespaces that are unavailable."
      - {alertname: CairnPolicyUnmet, eval_time: 40m, exp_alerts: []}
      - alertname: CairnPolicyUnmet
        eval_time: 47m
        exp_alerts:
          - exp_labels: {job: cairn, tablespace: eu, severity: warning}
            exp_annotations:
              summary: "The replicas of tablespace eu are not where its policy demands."
              description: "cairnctl status says why. Start or add nodes in its regions, or change the policy."

# Prometheus alert rules for Cairn. They expect one job for each cluster, with "cairn" in its name.
groups:
  - name: cairn
    rules:
      - alert: CairnNodeDown
        expr: up{job=~".*cairn.*"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Prometheus cannot reach {{ $labels.instance }}."
          description: "Check the node's process, its HTTP port, and the credentials of Prometheus."
      - alert: CairnNodesMissing
        expr: min by (namespace, job) (cairn_nodes - cairn_nodes_live) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The cluster has lost contact with {{ $value }} of its nodes."
          description: "Run cairnctl status, and restart or replace the missing nodes."
      - alert: CairnQuorumLost
        expr: cairn_quorum == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot reach a majority of the nodes."
          description: "The node serves no statements. Check the network and the other nodes."
      - alert: CairnGroupWithoutLeader
        expr: max by (namespace, job, group) (cairn_group_leads) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Raft group {{ $labels.group }} has no leader."
          description: "Its tables are unavailable. cairnctl status names them."
      - alert: CairnUnderReplicated
        expr: max by (namespace, job) (cairn_groups_under_replicated) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Some Raft groups have too few working replicas."
          description: "Another failure may make data unavailable. Restart or add a node."
      - alert: CairnFollowerLagging
        expr: sum by (namespace, job, follower) (cairn_follower_lag_entries) > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.follower }} is more than 1,000 log entries behind."
          description: "Check that node's disk and network."
      - alert: CairnLinkBroken
        expr: cairn_link_broken > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reach node {{ $labels.peer }} directly."
          description: "Check the firewalls, the routes and the MTU between the two nodes."
      - alert: CairnRegionDown
        expr: max by (job) (cairn_regions_live) < max by (job) (cairn_regions)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No node of {{ $labels.job }} reaches all regions."
          description: "cairnctl status shows the region, and the tablespaces that are unavailable."
      - alert: CairnPolicyUnmet
        expr: min by (job, tablespace) (cairn_tablespace_policy_unmet) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The replicas of tablespace {{ $labels.tablespace }} are not where its policy demands."
          description: "cairnctl status says why. Start or add nodes in its regions, or change the policy."
      - alert: CairnNodeProblem
        expr: cairn_trouble{kind!~"replication|link|placement"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} reports the problem {{ $labels.kind }}."
          description: "cairnctl status describes the problem."
      - alert: CairnDiskAlmostFull
        expr: cairn_disk_free_bytes / cairn_disk_bytes < 0.05
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} is more than 95% full."
          description: "The node cannot write when its disk is full. Enlarge the disk or add nodes."
      - alert: CairnDiskFilling
        expr: predict_linear(cairn_disk_free_bytes[6h], 86400) < 0 and cairn_disk_free_bytes / cairn_disk_bytes < 0.4
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day."
          description: "Find the growing table with cairnctl status, enlarge the disk, or add nodes."
      - alert: CairnCorruption
        expr: increase(cairn_corrupt_blocks_total[1h]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has read corrupt data from its disk."
          description: "Run cairnctl check, and test the hardware."
      - alert: CairnInternalError
        expr: increase(cairn_bugs_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "A statement on {{ $labels.instance }} failed with an internal error."
          description: "Report it with the output of cairnctl debug bundle."
      - alert: CairnOverloaded
        expr: cairn_sql_statements_queued > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Statements on {{ $labels.instance }} keep waiting for CPU or memory."
          description: "Find the expensive statements with cairnctl top."
      - alert: CairnBackupOverdue
        expr: max by (namespace, job) (cairn_backup_age_seconds > 2 * (cairn_backup_interval_seconds > 0))
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "The last backup is older than two intervals of the schedule."
          description: "Run cairnctl backup status."
      - alert: CairnNoBackups
        expr: max by (namespace, job) (cairn_backup_interval_seconds) == 0 unless max by (namespace, job) (cairn_backup_age_seconds >= 0 < 604800)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The cluster has no backup schedule, and no backup from the last week."
          description: "Declare one with cairnctl backup schedule."
      - alert: CairnBackupFailing
        expr: max by (namespace, job) (cairn_backup_failing) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Scheduled backups are failing."
          description: "cairnctl backup status gives the cause."
      - alert: CairnStandbyLagging
        expr: max by (namespace, job) (cairn_standby_lag_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The standby is more than a minute behind its primary."
          description: "Run cairnctl standby status here, and cairnctl backup status on the primary."
      - alert: CairnStandbyFailing
        expr: max by (namespace, job) (cairn_standby_failing) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The standby cannot follow its archive."
          description: "cairnctl standby status gives the cause."
      - alert: CairnClusterDemoted
        expr: max by (namespace, job) (cairn_cluster_role) == 2
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "The cluster is demoted. It accepts no writes and follows no primary."
          description: "Finish or cancel the switchover, or run cairnctl standby follow."
      - alert: CairnOldSnapshot
        expr: max by (namespace, job) (cairn_oldest_snapshot_age_seconds) > 3600
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "A snapshot has kept dead rows for more than an hour."
          description: "Look for an old transaction in pg_stat_activity, or for a running backup."
      - alert: CairnSubscriptionFailing
        expr: max by (namespace, job, subscription) (cairn_subscription_failing) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "An error has stopped the subscription {{ $labels.subscription }}."
          description: "Run cairnctl status, or read the error on the console's Jobs page."
      - alert: CairnSubscriptionLagging
        expr: max by (namespace, job, subscription) (cairn_subscription_lag_seconds) > 300
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The subscription {{ $labels.subscription }} is more than five minutes behind."
          description: "Look for an error with cairnctl status, or for a lock wait in pg_stat_activity."
      - alert: CairnSubscriptionDisabled
        expr: max by (namespace, job, subscription) (cairn_subscription_enabled{subscription!=""}) == 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The subscription {{ $labels.subscription }} is disabled."
          description: "Its publisher may be keeping its log. Enable the subscription or drop it."
      - alert: CairnMemoryShort
        expr: increase(cairn_memory_cancellations_total[10m]) + sum without (account) (increase(cairn_memory_refusals_total[10m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses or cancels work because it is short of memory."
          description: "See the view cairn_memory for what holds the memory, or give the node more."
      - alert: CairnMemoryUnexplained
        expr: cairn_memory_unexplained_bytes > 0.1 * cairn_memory_limit_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "More than a tenth of the memory of {{ $labels.instance }} belongs to no account."
          description: "This may be a leak. Report it with the rows of cairn_memory, and restart the node if it grows."
      - alert: CairnSlotStalled
        expr: max by (namespace, job, slot) (cairn_replication_slot_stalled) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The consumer of the replication slot {{ $labels.slot }} has stopped or is far behind."
          description: "Restart the consumer, raise max_slot_wal_keep_size, or drop the slot."
      - alert: CairnSlotLost
        expr: max by (namespace, job, slot) (cairn_replication_slot_lost) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The replication slot {{ $labels.slot }} is lost."
          description: "Drop it, and let its consumer copy the tables again."

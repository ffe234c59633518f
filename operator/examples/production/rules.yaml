# Generated from deploy/prometheus/alerts.yml. Add the labels by which your Prometheus selects rules in kustomization.yaml.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: hawser
spec:
  groups:
    - name: hawser-links
      rules:
        - alert: HawserLinkNotActive
          expr: hawser_link_state{state=~"FAILED|UNAVAILABLE"} == 1
          for: 1m
          labels: {severity: critical}
          annotations:
            summary: 'Link {{ $labels.link }} is {{ $labels.state }}: {{ $labels.error }}'
            description: An UNAVAILABLE link recovers automatically when the source responds. A FAILED link does not. To see what to change, run `hawser link describe {{ $labels.link }}`.
        - alert: HawserLinkTaskInError
          expr: hawser_link_task_state{state="IN_ERROR"} == 1
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: 'Task {{ $labels.task }} of link {{ $labels.link }} is in error'
            description: 'To see the errors, run `hawser link task list {{ $labels.link }}`.'
        - alert: HawserNoStandby
          expr: min by (cluster, namespace, service, job, link) (hawser_link_protected{state!="SOURCE_DAMAGED"}) == 0 unless on (cluster, namespace, service, job, link) hawser_link_chore
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: 'The live cluster of link {{ $labels.link }} has no usable standby'
            description: 'The source is down, or applications could not continue on the standby. To see why, and the next command, run `hawser link status {{ $labels.link }}`.'
        - alert: HawserStandbyIncomplete
          expr: max by (cluster, namespace, service, job, link, code, subject) (hawser_link_chore) > 0
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: 'The standby of link {{ $labels.link }} is not ready for {{ $labels.subject }}'
            description: 'A failover would work for the other topics and users. To see what is missing, run `hawser link status {{ $labels.link }}`.'
        - alert: HawserStandbyRemoved
          expr: max by (cluster, namespace, service, job, link) (max_over_time(hawser_link_protected[1d])) unless on (cluster, namespace, service, job, link) hawser_link_protected
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: 'No broker reports the protection of link {{ $labels.link }} any more'
            description: The link was deleted, its protection was turned off, it has another purpose now, or hawser is down. If that is intended, silence this alert. It ends after 1 day.
        - alert: HawserSourceDamaged
          expr: sum by (cluster, namespace, service, job, link) (hawser_link_source_damage{severity="ERROR", code!~"SOURCE_NO_LEADER|SOURCE_UNDER_MIN_ISR|SOURCE_NO_CONTROLLER"}) > 0
          labels: {severity: critical}
          annotations:
            summary: 'The source of link {{ $labels.link }} has lost records, topics or ACLs, which only hawser has now'
            description: 'To see what, and for how long, run `hawser link status {{ $labels.link }}`.'
        - alert: HawserChoiceOpen
          expr: hawser_link_held_back_records > 0
          labels: {severity: warning}
          annotations:
            summary: 'A repair of link {{ $labels.link }} has held back {{ $value }} records, which wait for a choice'
            description: 'To see who lacks them, and to choose, run `hawser link repair {{ $labels.link }}`.'
        - alert: HawserSourcePartlyDown
          expr: sum by (cluster, namespace, service, job, link) (hawser_link_source_damage{severity="ERROR", code=~"SOURCE_NO_LEADER|SOURCE_UNDER_MIN_ISR|SOURCE_NO_CONTROLLER"}) > 0
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: 'The source of link {{ $labels.link }} has partitions that refuse writes, or no controller'
            description: 'Repair its brokers, or fail over. To see the partitions, run `hawser link status {{ $labels.link }}`.'
        - alert: HawserDeletionWaits
          expr: sum by (cluster, namespace, service, job, link) (hawser_link_source_damage{severity="WARNING", code=~"SOURCE_TOPIC_DELETED|SOURCE_TOPIC_REPLACED|SOURCE_DELETED_RECORDS|SOURCE_LOST_ACLS"}) > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: 'Link {{ $labels.link }} keeps something that its source has deleted'
            description: 'If the deletion was intended, do nothing, because the copy expires by itself. To see what is kept, and until when, run `hawser link status {{ $labels.link }}`.'
        - alert: HawserDeletionLacksSpace
          expr: hawser_link_hold_shortened_topics > 0
          labels: {severity: warning}
          annotations:
            summary: 'Link {{ $labels.link }} gives up deleted topics or records within 1 hour, for lack of space'
            description: To keep them, add disk space or raise `protection.hold.bytes`.
        - alert: HawserMirrorTruncated
          expr: sum by (cluster, namespace, service, job, link) (increase(hawser_link_truncated_records_total[10m])) > 0
          labels: {severity: warning}
          annotations:
            summary: 'The source of link {{ $labels.link }} has lost records, and hawser has removed its copy of them too'
            description: The broker log names the partitions. Hawser saves such records only for the topics of applications.
        - alert: HawserLinkNotReady
          expr: hawser_link_findings{severity="ERROR"} > 0
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: 'The check of link {{ $labels.link }} has found {{ $value }} errors'
            description: 'To see them, run `hawser link check {{ $labels.link }}`.'
    - name: hawser-mirrors
      rules:
        - alert: HawserMirrorFailed
          expr: hawser_mirror_state{state="FAILED"} == 1
          labels: {severity: critical}
          annotations:
            summary: 'Mirror topic {{ $labels.topic }} of link {{ $labels.link }} has failed: {{ $labels.error }}'
            description: 'To see the reason and the solution, run `hawser mirror describe {{ $labels.topic }}`.'
        - alert: HawserMirrorRPOTooHigh
          # The RPO is infinite in the first copy of a topic. HawserStandbyIncomplete covers that while the rest of the standby is well.
          expr: max by (cluster, namespace, service, job, link, topic) (hawser_mirror_rpo_seconds) > 60 unless (max by (cluster, namespace, service, job, link, topic) (hawser_mirror_rpo_seconds) == +Inf and on (cluster, namespace, service, job, link) hawser_link_chore)
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: 'Mirror topic {{ $labels.topic }} can lack the records of the last {{ $value | humanizeDuration }}'
            description: The mirror topic is behind its source, as it is during its first copy, or the source does not respond. To see which, run `hawser link describe {{ $labels.link }}`.
        - alert: HawserMirrorLagging
          expr: max by (cluster, namespace, service, job, link, topic) (hawser_mirror_lag_seconds) > 30
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: 'Mirror topic {{ $labels.topic }} of link {{ $labels.link }} is {{ $value | humanizeDuration }} behind its source'
            description: Check the rate limits of the link, the network, and hawser's disk.
        - alert: HawserMirrorLostRecords
          expr: sum by (cluster, namespace, service, job, link, topic) (increase(hawser_mirror_lost_records_total[10m])) > 0
          labels: {severity: warning}
          annotations:
            summary: 'The source deleted records of {{ $labels.topic }} before they were mirrored'
            description: The retention of the source topic is shorter than the lag of the mirror topic. Increase the retention, or reduce the lag.
        - alert: HawserMirrorTransitionStuck
          expr: max by (cluster, namespace, service, job, link, topic, code) (hawser_mirror_transition_error) == 1
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: 'Mirror topic {{ $labels.topic }} has not reached the requested state: {{ $labels.code }}'
            description: 'To see why, run `hawser mirror state-transition-error list {{ $labels.topic }}`. To stop mirroring immediately, run `hawser mirror failover {{ $labels.topic }}`.'
        - alert: HawserTwoWritableSides
          # Only a rise within one outage counts. delta() would also compare the first count of an outage with the last one of an earlier switch.
          expr: max by (cluster, namespace, service, job, link, topic) (max_over_time((hawser_mirror_stranded_records - hawser_mirror_stranded_records offset 15s)[5m:10s])) > 0
          labels: {severity: critical}
          annotations:
            summary: 'A producer still writes to the source of {{ $labels.topic }}, which was failed over or promoted'
            description: Consumers that have moved do not get those records. Move the producer to the live cluster, which in a move is the target. Then copy its records with `hawser link repair {{ $labels.link }}`.
        - alert: HawserFenceMissing
          expr: max by (cluster, namespace, service, job, link) (hawser_link_fences{state="MISSING"}) > 0
          labels: {severity: critical}
          annotations:
            summary: 'Both clusters of link {{ $labels.link }} accept writes'
            description: 'The source lacks its fence, and may be live. To choose the live cluster, run `hawser link status {{ $labels.link }}`.'
        - alert: HawserRecordsStranded
          expr: max by (cluster, namespace, service, job, link, topic) (hawser_mirror_stranded_records) > 0
          labels: {severity: warning}
          annotations:
            summary: 'The source of {{ $labels.topic }} has up to {{ $value }} records that were not mirrored'
            description: 'To see how to get them, run `hawser link status {{ $labels.link }}`. The alert also ends when you delete the link.'
    - name: hawser-pushes
      rules:
        - alert: HawserTargetBehind
          # Each link with a target has the first metric. It is well if its RPO is known and low, or while a first copy advances.
          # A standby that has taken over is no copy any more, and HawserNoStandby covers it.
          expr: max by (cluster, namespace, service, job, link) (hawser_link_target_failing_topics) unless max by (cluster, namespace, service, job, link) (hawser_link_target_rpo_seconds) <= 60 unless max by (cluster, namespace, service, job, link) (hawser_link_target_first_copy_offsets > 0 and changes(hawser_link_target_first_copy_offsets[5m]) > 0) unless max by (cluster, namespace, service, job, link) (hawser_link_protected{state="FAILED_OVER"})
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: 'The target of link {{ $labels.link }} is more than a minute behind the source, or hawser does not know how far'
            description: 'To see which topic waits for what, run `hawser link status {{ $labels.link }}`.'
        - alert: HawserTargetLacksRecords
          expr: max by (cluster, namespace, service, job, link) (hawser_link_target_missing_offsets) > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: 'The target of link {{ $labels.link }} lacks {{ $value }} offsets of the source'
            description: 'Keep the link until a repair has delivered them. To see the topics and the next step, run `hawser link status {{ $labels.link }}`.'
        - alert: HawserPushFailed
          expr: hawser_push_state{state="FAILED"} == 1
          labels: {severity: critical}
          annotations:
            summary: 'The push or failback of {{ $labels.topic }} over link {{ $labels.link }} has failed: {{ $labels.error }}'
            description: 'To see the reason and the solution, run `hawser push list`.'
        - alert: HawserPushWaiting
          expr: max by (cluster, namespace, service, job, link, topic) (hawser_push_state{state!~"FAILED|CANCELED|COMPLETE", error!="NO_ERROR"}) == 1
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: 'The push or failback of {{ $labels.topic }} over link {{ $labels.link }} cannot continue'
            description: 'To see why, run `hawser push list`. The other topic keeps its temporary configs and its lock meanwhile.'
        - alert: HawserPushFallingBehind
          expr: sum by (cluster, namespace, service, job, link, topic) (hawser_push_lag_offsets) > 10000 and sum by (cluster, namespace, service, job, link, topic) (delta(hawser_push_lag_offsets[5m])) > 0
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: 'The push or failback of {{ $labels.topic }} is {{ $value }} offsets behind, and its lag grows'
            description: Records arrive faster than they are written to the other cluster. Retention can remove them before they are pushed. If that cluster is far away, speed the copy up with an agent, as docs/distance.md describes.
    - name: hawser-cluster
      rules:
        - alert: HawserPartitionsWithoutLeader
          expr: max by (cluster, namespace, service, job) (hawser_cluster_partitions_without_leader) > 0
          for: 1m
          labels: {severity: critical}
          annotations:
            summary: '{{ $value }} partitions have no leader'
            description: Other brokers take over the partitions of a broker that is gone within 11 s. See the logs of the running brokers.
        - alert: HawserBrokerMissing
          expr: max by (cluster, namespace, service, job) (hawser_cluster_brokers) < max by (cluster, namespace, service, job) (max_over_time(hawser_cluster_brokers[1h]))
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: 'Only {{ $value }} brokers are running, fewer than within the last hour'
            description: The other brokers have its load. To see which broker is missing, run `hawser broker list`. If you removed it, this alert ends after 1 hour.
        - alert: HawserMovesStuck
          expr: max by (cluster, namespace, service, job) (hawser_cluster_partitions_moving) > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: '{{ $value }} partitions have not finished their move to another broker'
            description: A move takes about 1 s. See the logs of the brokers for "partitions are not where they should be yet".
    - name: hawser-broker
      rules:
        - alert: HawserDown
          expr: up{job="hawser"} == 0 or absent(up{job="hawser"})
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: 'Prometheus cannot read the metrics of hawser {{ $labels.instance }}'
            description: The other alerts are silent meanwhile. If the broker is down, its mirror topics are falling behind.
        - alert: HawserClusterGone
          expr: max by (cluster, namespace, service, job) (max_over_time(up{job="hawser"}[1d])) unless on (cluster, namespace, service, job) up{job="hawser"}
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: 'Prometheus finds no broker of {{ $labels.cluster }} {{ $labels.namespace }} {{ $labels.service }} any more'
            description: Its pods have no node, or it was stopped or deleted. If that is intended, silence this alert. It ends after 1 day.
        - alert: HawserBufferFull
          expr: hawser_buffer_full_partitions > 0
          for: 1m
          labels: {severity: critical}
          annotations:
            summary: 'The buffer of {{ $labels.instance }} is full, so new records of {{ $value }} partitions are only on the source'
            description: The target takes no records, or fewer than the source gets. To see why, run `hawser link status`. To bridge a longer time, enlarge the volume.
        - alert: HawserDiskFilling
          expr: hawser_disk_free_bytes / hawser_disk_size_bytes < 0.1
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: 'Only {{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} is free'
            description: When it is full, producers and mirror topics stop. Enlarge the disk, or lower the retention of large topics.
        - alert: HawserPartitionOutOfService
          expr: hawser_partitions{state="out of service"} > 0
          labels: {severity: critical}
          annotations:
            summary: '{{ $value }} partitions of {{ $labels.instance }} are offline'
            description: The broker log shows which partitions, and the reason. See docs/offline.md.
        - alert: HawserSlowDisk
          expr: histogram_quantile(0.99, sum by (cluster, namespace, service, job, instance, le) (rate(hawser_log_sync_seconds_bucket[5m]))) > 0.5
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: 'Syncs to disk take {{ $value | humanizeDuration }} on {{ $labels.instance }}'
            description: Records are synced to disk before they are acknowledged, so producers and mirror topics wait for the disk.
        - alert: HawserStorageHangs
          expr: hawser_log_stalled_seconds > 60 unless hawser_store_failing > 0
          labels: {severity: critical}
          annotations:
            summary: 'The storage of {{ $labels.instance }} has made nothing durable for {{ $value | humanizeDuration }}'
            description: The broker refuses records and commits. Check its disk or bucket. Hawser continues automatically when that works again.
        - alert: HawserCertificateExpires
          expr: hawser_certificate_end_seconds - time() < 30 * 24 * 3600
          labels: {severity: warning}
          annotations:
            summary: 'The certificate of {{ $labels.of }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
            description: Replace the key store file. The broker loads it automatically.
        - alert: HawserRestarting
          expr: changes(process_start_time_seconds{job="hawser"}[15m]) > 2
          labels: {severity: warning}
          annotations:
            summary: '{{ $labels.instance }} was restarted {{ $value }} times within 15 minutes'
            description: The broker's log says why it has stopped.
        - alert: HawserRecordsLost
          expr: hawser_store_damaged_objects > 0
          labels: {severity: critical}
          annotations:
            summary: '{{ $labels.instance }} has found {{ $value }} damaged objects in the bucket'
            description: Consumers stop at their records. `hawser scrub show` lists the partitions and offsets. Follow "Damaged objects" in docs/cluster-recovery.md.
        - alert: HawserEtcdNotCompacted
          expr: hawser_etcd_compaction_denied > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: 'etcd does not let {{ $labels.instance }} compact its history'
            description: etcd will fill up within days, and then producers and failovers stop. Grant the role root to the user. Or start etcd with `--auto-compaction-retention=10m`, and set `hawser.metadata.compaction.interval.ms=0`.
        - alert: HawserFastAcksStopped
          expr: hawser_fast_acks_stopped > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: '{{ $labels.instance }} does not acknowledge from etcd ({{ $labels.reason }})'
            description: Producers wait for the bucket, so those with default settings are much slower. The broker's log says what to do.
        - alert: HawserFastBucketFailing
          expr: hawser_fast_acks_bucket_failing > 0
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: '{{ $labels.instance }} cannot use its fast bucket'
            description: Acknowledgements above etcd's budget take longer and cost more. The broker's log has the error.
        - alert: HawserRestoreUnconfirmed
          expr: hawser_restore_unconfirmed > 0
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: '{{ $labels.instance }} was restored, and waits for a confirmation'
            description: Backups, fences, pushes, forwarding and bootstrap addresses wait. Run `hawser cluster restore-status`.
        - alert: HawserBackupFailing
          expr: hawser_backup_failing > 0
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: '{{ $labels.instance }} cannot make the scheduled backup'
            description: The broker's log has the reason. It tries again every minute.
        - alert: HawserEtcdFilling
          expr: hawser_etcd_bytes / hawser_etcd_quota_bytes > 0.6
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: 'The etcd of {{ $labels.instance }} has used {{ $value | humanizePercentage }} of its quota'
            description: When it is full, producers and failovers stop. Follow "etcd is full" in docs/cluster-recovery.md.
        - alert: HawserStoreFailing
          expr: hawser_store_failing > 0
          for: 1m
          labels: {severity: critical}
          annotations:
            summary: '{{ $labels.instance }} cannot use its bucket or etcd'
            description: Producers and mirror topics wait. `/health/ready` and the log of the broker have the error. Hawser continues automatically when the bucket and etcd work again.

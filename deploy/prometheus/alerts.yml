# Alert rules for Prometheus. A test holds them to the metrics that a broker publishes (docs/reference/metrics.md).
# critical: somebody has to act now; warning: somebody should look today.
groups:
  - name: streambus
    rules:
      # A target is a broker if its job is named after StreamBus, or if it has answered as one within a week.
      - alert: StreamBusDown
        expr: >-
          up{job=~"(?i).*streambus.*"} == 0
          or (up == 0 and on (job, instance) last_over_time(streambus_process_start_time_seconds[7d]))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The broker {{ $labels.instance }} does not answer.
          action: "systemctl status streambus; its log says why. What was acknowledged is on its disk."

      - alert: StreamBusRestarts
        expr: changes(streambus_process_start_time_seconds[30m]) > 2
        labels: { severity: critical }
        annotations:
          summary: The broker {{ $labels.instance }} has started {{ $value }} times within 30 minutes.
          action: The last lines of the log before each start say why it ended.

      - alert: StreamBusShardOffline
        expr: max by (instance, shard) (streambus_shard_offline) > 0
        labels: { severity: critical }
        annotations:
          summary: Shard {{ $labels.shard }} of {{ $labels.instance }} takes no writes; its disk failed.
          action: The log has operation, path and system error (KAFKA_STORAGE_ERROR). Mend the disk, then restart.

      - alert: StreamBusDamagedSegments
        expr: max by (instance) (streambus_damaged_segments) > 0
        labels: { severity: critical }
        annotations:
          summary: The last scrub found {{ $value }} damaged segments on {{ $labels.instance }}.
          action: The log names file and position. Stop the broker, restore them from a copy, look at the drive.

      - alert: StreamBusDiskReserveReached
        expr: max by (instance) (streambus_disk_reserve_bytes - streambus_disk_free_bytes) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses writes: less than diskReserveBytes is free."
          action: Free space, or shorten retention.ms or retention.bytes of topics; writing resumes by itself.

      - alert: StreamBusDiskFillsUp
        expr: >-
          min by (instance) (predict_linear(streambus_disk_free_bytes[6h], 86400))
          < max by (instance) (streambus_disk_reserve_bytes)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} will refuse writes within a day: the disk fills up."
          action: Free space, or shorten retention.ms or retention.bytes of topics.

      - alert: StreamBusJournalNearlyFull
        expr: max by (instance, shard) (streambus_journal_used_bytes / streambus_journal_capacity_bytes) > 0.9
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The journal of shard {{ $labels.shard }} on {{ $labels.instance }} is nearly full; producers wait.
          action: Segments are written slower than records come. Spread the load, or raise journalMemoryBytes.

      - alert: StreamBusSlowCommits
        expr: >-
          histogram_quantile(0.99,
          sum by (instance, shard, le) (rate(streambus_commit_duration_seconds_bucket[5m]))) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            One in a hundred synced writes of shard {{ $labels.shard }} on {{ $labels.instance }}
            takes {{ $value | humanizeDuration }}.
          action: Acknowledgements wait for it. Look what else uses the disk; the start screen tells its usual time.

      - alert: StreamBusEventLoopDelay
        expr: max by (instance) (streambus_event_loop_delay_seconds{quantile="0.99"}) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Everything on {{ $labels.instance }} waits {{ $value | humanizeDuration }} for the event loop.
          action: The machine has fewer free cores than threads, or one connection sends too much.

      - alert: StreamBusWaitingRequests
        expr: max by (instance) (rate(streambus_throttled_requests_total[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} answers requests with THROTTLING_QUOTA_EXCEEDED."
          action: Producers send faster than the disk takes, or a limit is too low; the error names it.

      - alert: StreamBusGroupFallsBehind
        expr: >-
          max by (instance, group) (streambus_group_lag_seconds) > 300
          and max by (instance, group) (deriv(streambus_group_lag_seconds[10m])) > 0.02
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind, and falls further behind.
          action: "streambus group describe {{ $labels.group }} says why, and what to do."

      # The rules for queues leave out the instance, because a queue's series move with its coordinator.
      - alert: StreamBusJobsWait
        expr: >-
          max by (job, queue) (streambus_queue_oldest_wait_seconds) > 300
          and max by (job, queue) (streambus_queue_workers) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A job of queue {{ $labels.queue }} has waited for {{ $value | humanizeDuration }}, although the queue has workers.
          action: "streambus queue describe {{ $labels.queue }} names the job, and streambus queue why says what holds it up."

      - alert: StreamBusQueueHasNoWorker
        expr: >-
          max by (job, queue) (streambus_queue_oldest_wait_seconds) > 300
          and max by (job, queue) (streambus_queue_workers) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Queue {{ $labels.queue }} has no worker, and a job has waited for {{ $value | humanizeDuration }}.
          action: Start its workers, or read in their logs why they can't connect.

      - alert: StreamBusQueueIsHeldUp
        expr: max by (job, queue) (streambus_queue_problem) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Queue {{ $labels.queue }} can't store its dead letters, or can't read its topic.
          action: "streambus queue describe {{ $labels.queue }} names the cause."

      - alert: StreamBusQueueHoldsRetention
        expr: max by (job, queue) (streambus_queue_holds_retention) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Queue {{ $labels.queue }} has jobs that are older than its topic's retention, so the topic grows.
          action: Start or add workers. If nobody needs the jobs, discard them with streambus queue reset or queue delete.

      # A series that is new counts from 0, so that the first losses of a queue aren't missed.
      - alert: StreamBusJobsLost
        expr: >-
          max by (job, queue, outcome) (streambus_queue_finished_jobs_total{outcome=~"dropped|expired"})
          - (max by (job, queue, outcome) (last_over_time(streambus_queue_finished_jobs_total[1h] offset 15m))
          or 0 * max by (job, queue, outcome) (streambus_queue_finished_jobs_total)) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} jobs of queue {{ $labels.queue }} ended as {{ $labels.outcome }} before they were done."
          action: If they were dropped, give the queue a dead-letter topic. If they expired, remove the topic's retention.bytes or compaction, or find out who deleted records.

      - alert: StreamBusRequestErrors
        expr: >-
          sum by (instance, kind) (rate(streambus_request_errors_total[5m]))
          / sum by (instance, kind) (rate(streambus_request_duration_seconds_count[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the {{ $labels.kind }} requests to {{ $labels.instance }} fail."
          action: Clients know the error's name; docs/reference/errors.md tells what to do.

      - alert: StreamBusAuthenticationFailures
        expr: sum by (instance, reason) (rate(streambus_authentication_failures_total[5m])) > 0.2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} refuses {{ $value | printf "%.1f" }} authentications a second ({{ $labels.reason }}).
          action: A client has an old token, or somebody tries. The log has their addresses.

      - alert: StreamBusConnectionsRefused
        expr: sum by (instance, reason) (rate(streambus_connections_refused_total[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses connections ({{ $labels.reason }})."
          action: "The log has addresses and reasons, with the setting to change."

      - alert: StreamBusOidcIssuerDown
        expr: max by (instance, issuer) (streambus_oidc_issuer_down) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} can't fetch the keys of {{ $labels.issuer }}."
          action: The log has the cause. Avoid restarts, because a broker that starts has no keys.

      - alert: StreamBusAuditMissed
        expr: sum by (instance, reason) (increase(streambus_audit_missed_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: Entries of {{ $labels.instance }} for the audit topic are {{ $labels.reason }}.
          action: Keep this broker's log, which has the entries and the cause.

      - alert: StreamBusCertificateExpires
        expr: min by (instance) (streambus_tls_certificate_expiry_seconds) < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          action: Renew it in its place; the broker reads it by itself, or on SIGHUP.

      - alert: StreamBusCertificateExpired
        expr: min by (instance) (streambus_tls_certificate_expiry_seconds) < 86400
        labels: { severity: critical }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires within a day, or has.
          action: Renew it in its place; the broker reads it by itself, or on SIGHUP.

  # Every broker reports the whole cluster, so these rules group by job: give each cluster a job of its own.
  # Rules about leaders take the best view: a broker that is cut off sees none, while the others work on.
  - name: streambus-cluster
    rules:
      - alert: StreamBusSetsWithoutLeader
        expr: min by (job) (streambus_cluster_sets_without_leader) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} replica sets have no leader; their partitions refuse writes."
          action: Start the brokers that are down. streambus cluster status names them.

      - alert: StreamBusNoMetadataLeader
        expr: max by (job) (streambus_cluster_has_metadata_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: The metadata has no leader; topics can't be created or changed.
          action: A majority of the brokers must run and reach each other. streambus cluster status shows which don't.

      - alert: StreamBusClusterProblem
        expr: >-
          min by (job) (streambus_cluster_problems{severity="critical"}) > 0
          unless min by (job) (streambus_cluster_sets_without_leader) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The cluster has {{ $value }} critical problems, such as partitions whose only copy is down.
          action: streambus cluster status lists them, each with what to do.

      - alert: StreamBusBrokerCutOff
        expr: streambus_cluster_cut_off == 1
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reaches no majority of its cluster, and sends its clients away."
          action: Check the network between its peerPort and the other brokers, and start those that are down.

      - alert: StreamBusBrokerUnreachable
        expr: count by (job, broker) (streambus_cluster_broker_up == 0)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} of the other brokers can't reach broker {{ $labels.broker }}."
          action: Start it, or check the network to its peerPort. Stop no other broker meanwhile.

      - alert: StreamBusLinkBroken
        expr: max by (job) (streambus_cluster_broken_links) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Some running brokers can't talk to each other directly (broken links: {{ $value }})."
          action: streambus cluster status names each link and the port to check. Stop no broker meanwhile.

      - alert: StreamBusCopiesBehind
        expr: >-
          max by (job, broker) (streambus_cluster_behind_seconds and streambus_cluster_broker_up == 1) > 30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Broker {{ $labels.broker }} runs, but its copies are {{ $value | humanizeDuration }} behind.
          action: Check its disk and network. catchUpBytesPerSecond must be well above what producers write.

      - alert: StreamBusFrequentElections
        expr: max by (job) (sum by (job, set) (increase(streambus_elections_won_total[15m]))) > 10
        labels: { severity: warning }
        annotations:
          summary: A replica set has changed its leader {{ $value | humanize }} times within 15 minutes.
          action: Look for disks, networks or CPUs that pause. If you can't avoid that, raise electionTimeoutMs.

      - alert: StreamBusSlowPeerLink
        expr: quantile_over_time(0.5, streambus_peer_round_trip_seconds[5m]) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            A round trip from {{ $labels.instance }} to broker {{ $labels.broker }} takes
            {{ $value | humanizeDuration }}.
          action: Acknowledgements wait for other brokers. Check the network between the two, and their CPUs.

      - alert: StreamBusMovesStalled
        expr: >-
          min by (job) (streambus_cluster_moves) > 0
          and sum by (job) (rate(streambus_catch_up_bytes_total[10m])) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} moves are under way, but no broker is copying records."
          action: streambus cluster status shows the moves. Check that their brokers are up and have free space.

  - name: streambus-clocks
    rules:
      - alert: StreamBusClockDisagrees
        expr: max by (job, broker) (abs(streambus_cluster_clock_ahead_seconds)) > 10
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The clock of broker {{ $labels.broker }} is {{ $value | humanizeDuration }} off the majority's.
          action: Set its clock, and run a time server. Until then that broker expires nothing, so its disk can fill.

      - alert: StreamBusExpiryPaused
        expr: streambus_expiry_paused == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} doesn't trust its clock, and expires nothing."
          action: Check its time now, because a hold ends by itself. streambus doctor says why, and for how long.

  - name: streambus-transactions
    rules:
      - alert: StreamBusTransactionHoldsUpReaders
        expr: max by (job, instance) (streambus_transaction_wait_seconds) > 120
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Readers on {{ $labels.instance }} have waited {{ $value | humanizeDuration }} for an open transaction.
          action: streambus transaction list names it. Restart its producer, or abort it with streambus transaction abort.

  # Every broker reports the same figures for its cluster, and none without archiveUrl. With an archiveIntervalMs above
  # 30 s, raise the two limits of 300 s to ten intervals.
  - name: streambus-backups
    rules:
      - alert: StreamBusBackupIsOld
        expr: min by (job) (streambus_archive_whole_point_age_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has had no whole backup for {{ $value | humanizeDuration }}."
          action: streambus backup status names the cause. Until it is fixed, tiered and compacted topics grow on disk.

      - alert: StreamBusStandbyIsBehind
        expr: min by (job) (streambus_archive_standby_lag_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The standby {{ $labels.job }} is {{ $value | humanizeDuration }} behind. A promotion could lose that much.
          action: Run streambus region status on the standby, and streambus backup status on the primary.

      - alert: StreamBusTwoPrimaries
        expr: max by (job) (streambus_archive_two_primaries) > 0
        labels: { severity: critical }
        annotations:
          summary: Both {{ $labels.job }} and the other region take writes, so their records differ.
          action: streambus region status says which one has to give way, and how.

      - alert: StreamBusRegionIsFenced
        expr: max by (job) (streambus_archive_fenced) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} refuses writes so as not to be a second primary, and is not a standby."
          action: Point its clients at the primary. streambus region status names the command that makes it the standby.

      - alert: StreamBusBackupDiverged
        expr: max by (job) (streambus_archive_partitions{state="diverged"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} differ from their archive, and are no longer backed up."
          action: streambus backup status names them. Choose between streambus restore --replace and streambus backup reset.

      - alert: StreamBusBackupIsDamaged
        expr: max by (job) (streambus_archive_damaged_partitions) > 0
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: The backups of {{ $value }} partitions of {{ $labels.job }} have damage that the brokers have not repaired.
          action: streambus backup verify names the objects. Put them back from a copy.

      - alert: StreamBusBackupIsUnverified
        expr: max by (job) (streambus_archive_verification_age_seconds) > 30 * 86400
        labels: { severity: warning }
        annotations:
          summary: Parts of the archive of {{ $labels.job }} have not been read back for 30 days.
          action: Check that the brokers can read old objects, and scrubIntervalMs. For a large archive, raise archiveBytesPerSecond.

      - alert: StreamBusArchiveLacksObjects
        expr: max by (job) (streambus_archive_missing_objects) > 0
        labels: { severity: critical }
        annotations:
          summary: The archive of {{ $labels.job }} lacks {{ $value }} objects that backups or tiered topics need.
          action: streambus backup verify names them. Put them back from a copy, and check the bucket's lifecycle rules.

  # These need the workers of `streambus connect` as targets too; see docs/using/connect.md.
  - name: streambus-connect
    rules:
      - alert: StreamBusConnectorGap
        expr: max by (job, connector) (streambus_connector_gaps) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The topics of the connector {{ $labels.connector }} may differ from their tables.
          action: Its status and its worker's log name each gap, and the command that heals it.

      # Brokers report this one, so it also fires when no worker is left to be scraped.
      - alert: StreamBusConnectorProblem
        expr: max by (job, group, connector) (streambus_connector_problem) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The connector {{ $labels.connector }} is failing, has a gap, or has no worker.
          action: Run streambus connect list, or open Pipeline in the console.

      - alert: StreamBusConnectorDown
        expr: >-
          max by (job, connector) (streambus_connector_state{state=~"FAILED|RESTARTING|UNASSIGNED"}) > 0
          or max by (job, connector) (streambus_connector_waiting) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The connector {{ $labels.connector }} makes no progress, so PostgreSQL may be keeping its log.
          action: The trace in its status says why.

  - name: streambus-kafka
    rules:
      - alert: StreamBusKafkaThreadRestarted
        expr: increase(streambus_kafka_restarts_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: The thread for Kafka clients on {{ $labels.instance }} crashed or hung, and was replaced.
          action: Its clients connected again by themselves. Find the cause in the broker's log, and report it as a bug.

      - alert: StreamBusKafkaBuffersFull
        expr: increase(streambus_kafka_disconnects_total{reason="memory"}[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} closed Kafka connections to stay within maxKafkaBufferBytes."
          action: The broker's log names their addresses. Check those clients and their network, or raise the limit.

# Prometheus alerting rules. docs/alerts.md explains each one, and alerts*.test.yaml test them.
#
# Every aggregation keeps the target label `cordboard_cluster`, so that a healthy cluster cannot hide an outage of another.
# A Prometheus that watches one cluster does not need the label.
#
# `increase` misses what a new pod counts before its first scrape. The critical rules about single events therefore also
# read the plain counter while the process is younger than their window.
#
# Each `runbook_url` is relative to the web application, which serves the manual. Put its address in front. The chart does
# that with `desk.host`, unless `monitoring.runbookUrl` names a copy of the page.
groups:
  - name: cordboard
    # With `for: 1m` and a scrape every 15 seconds, an outage fires within two minutes.
    interval: 15s
    rules:
      - alert: CordboardNoNodes
        # The rule remembers a cluster for one day after the last scrape. `absent` covers longer outages.
        expr: >-
          group by (cordboard_cluster) (last_over_time({__name__=~"cordboard_(node|gateway|desk)_build_info"}[1d]))
          unless group by (cordboard_cluster) (cordboard_node_build_info)
          or on () absent(cordboard_node_build_info)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node is running: new calls are refused"
          runbook_url: docs/alerts.md#cordboardnonodes
      - alert: CordboardNoGateways
        expr: >-
          group by (cordboard_cluster) (last_over_time({__name__=~"cordboard_(node|gateway|desk)_build_info"}[1d]))
          unless group by (cordboard_cluster) (cordboard_gateway_build_info)
          or on () absent(cordboard_gateway_build_info)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No gateway is running: no call can be made or received"
          runbook_url: docs/alerts.md#cordboardnogateways
      - alert: CordboardNoGatewayReady
        # Carriers and load balancers stop sending calls to such gateways, so no refusal is counted.
        expr: max by (cordboard_cluster) (cordboard_gateway_ready) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No gateway is ready for new calls: read the reason at their /ready endpoints"
          runbook_url: docs/alerts.md#cordboardnogatewayready
      - alert: CordboardNoDesks
        # Desks are optional, so this alert fires only if a desk was scraped during the last day.
        expr: >-
          group by (cordboard_cluster) (last_over_time(cordboard_desk_build_info[1d]))
          unless group by (cordboard_cluster) (cordboard_desk_build_info)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No desk is running: the web application is unavailable"
          runbook_url: docs/alerts.md#cordboardnodesks
      - alert: CordboardNoWorkers
        # Separate workers are optional, so this alert fires only if one was scraped during the last day.
        expr: >-
          group by (cordboard_cluster) (last_over_time(cordboard_worker_build_info[1d]))
          unless group by (cordboard_cluster) (cordboard_worker_build_info)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No separate worker is running: without embedded workers, HTTP lookups, SSO and e-mail are unavailable"
          runbook_url: docs/alerts.md#cordboardnoworkers
      - alert: CordboardGatewayDown
        expr: up == 0 and on (job, instance) last_over_time(cordboard_gateway_build_info[1d])
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape gateway {{ $labels.instance }}: the gateway is down or unreachable"
          runbook_url: docs/alerts.md#cordboardgatewaydown
      - alert: CordboardShardWithoutLeader
        expr: sum by (cordboard_cluster, shard) (cordboard_node_shard_leads) == 0
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: "Shard {{ $labels.shard }} has no Raft leader: tenants on this shard cannot receive new calls"
          runbook_url: docs/alerts.md#cordboardshardwithoutleader
      - alert: CordboardTenantQuarantined
        expr: max by (cordboard_cluster, tenant_name) (cordboard_node_tenant_quarantined) > 0
        labels: { severity: critical }
        annotations:
          summary: "Tenant {{ $labels.tenant_name }} is quarantined after a panic: run cordctl tenant recover"
          runbook_url: docs/alerts.md#cordboardtenantquarantined
      - alert: CordboardNodeGone
        # Nodes of earlier releases do not report the number of members.
        expr: >-
          (max by (cordboard_cluster) (cordboard_node_members)
          or count by (cordboard_cluster) (
          count by (cordboard_cluster, id) (max_over_time(cordboard_node_build_info[15m]))))
          - count by (cordboard_cluster) (count by (cordboard_cluster, id) (cordboard_node_build_info)) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot reach {{ $value }} of the cluster's nodes: another failure can cause a loss of quorum"
          runbook_url: docs/alerts.md#cordboardnodegone
      - alert: CordboardPeerUnreachable
        expr: >-
          rate(cordboard_node_peer_connection_failures_total[1m]) > 0
          unless on (cordboard_cluster) ALERTS{alertname="CordboardNodeGone"}
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} cannot connect to another node that is running: check its log"
          runbook_url: docs/alerts.md#cordboardpeerunreachable
      - alert: CordboardFileDescriptorsLow
        expr: >-
          process_open_fds / process_max_fds > 0.9
          and on (job, instance) {__name__=~"cordboard_(node|gateway|desk|worker)_build_info"}
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Process {{ $labels.instance }} is running out of file descriptors: raise its limit of open files"
          runbook_url: docs/alerts.md#cordboardfiledescriptorslow
      - alert: CordboardReplicaBehind
        expr: >-
          max by (cordboard_cluster, shard) (cordboard_node_shard_applied_index)
          - min by (cordboard_cluster, shard) (cordboard_node_shard_applied_index) > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A replica of shard {{ $labels.shard }} is lagging: check the node's network and disk latency"
          runbook_url: docs/alerts.md#cordboardreplicabehind
      - alert: CordboardElections
        expr: max by (cordboard_cluster, shard) (changes(cordboard_node_shard_term[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: "Shard {{ $labels.shard }} had {{ $value }} leader elections in 15 minutes: check CPU and disk latency"
          runbook_url: docs/alerts.md#cordboardelections
      - alert: CordboardDiskFills
        expr: cordboard_node_disk_free_bytes / cordboard_node_disk_size_bytes < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} has only {{ $value | humanizePercentage }} of its disk space free"
          runbook_url: docs/alerts.md#cordboarddiskfills
      - alert: CordboardDiskStalled
        expr: cordboard_node_raft_log_pending_flush_seconds > 2
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "The disk of node {{ $labels.instance }} finishes no write: the node takes no part in its shards"
          runbook_url: docs/alerts.md#cordboarddiskstalled
      - alert: CordboardDiskSlow
        expr: rate(cordboard_node_raft_log_flush_seconds_total[5m]) / rate(cordboard_node_raft_log_flushes_total[5m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of node {{ $labels.instance }} takes over 100 ms for an fsync, which delays calls"
          runbook_url: docs/alerts.md#cordboarddiskslow
      - alert: CordboardClockWrong
        expr: abs(cordboard_node_clock_offset_seconds) > 5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The clock of node {{ $labels.instance }} differs from the cluster's time: check NTP"
          runbook_url: docs/alerts.md#cordboardclockwrong
      - alert: CordboardLogTimeAhead
        expr: max by (cordboard_cluster, tenant) (cordboard_node_log_time_ahead_seconds) > 60
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The time of tenant {{ $labels.tenant }} is in the future, so its opening hours and records are wrong"
          runbook_url: docs/alerts.md#cordboardlogtimeahead
      - alert: CordboardTimeJumped
        expr: max by (cordboard_cluster) (cordboard_node_time_skipped_seconds + cordboard_node_directory_time_ahead_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The cluster's time has jumped, and retention waits for an admin: run cordctl status"
          runbook_url: docs/alerts.md#cordboardtimejumped
      - alert: CordboardRecordsWait
        expr: min_over_time(cordboard_node_records_buffered[5m]) > 1000
        labels: { severity: warning }
        annotations:
          summary: "The disk of node {{ $labels.instance }} is too slow: call detail records (CDRs) are waiting to be written"
          runbook_url: docs/alerts.md#cordboardrecordswait
      - alert: CordboardRecordsMissing
        expr: cordboard_node_record_gaps > 0
        for: 3h
        labels: { severity: info }
        annotations:
          summary: "Node {{ $labels.instance }} is missing call detail records (CDRs) that no other node can supply"
          runbook_url: docs/alerts.md#cordboardrecordsmissing
      - alert: CordboardAudioMissing
        expr: cordboard_node_sounds_missing > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} is missing the audio of some prompts or voicemails"
          runbook_url: docs/alerts.md#cordboardaudiomissing
      - alert: CordboardReportsUnsent
        expr: max by (cordboard_cluster) (cordboard_node_reports_unsent) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Scheduled reports could not be e-mailed to {{ $value }} recipients: run cordctl report list for the reason"
          runbook_url: docs/alerts.md#cordboardreportsunsent
      - alert: CordboardSmsWaiting
        # The value is the time until the spool has 100,000 entries. A slower rate counts as one a minute.
        expr: |
          min by (cordboard_cluster, tenant_name) (
            (100000 - (cordboard_node_sms_spooled > 0)) / clamp_min(deriv(cordboard_node_sms_spooled[10m]), 1 / 60)
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Inbound SMS of tenant {{ $labels.tenant_name }} wait in the spool, which has room for {{ $value | humanizeDuration }}"
          runbook_url: docs/alerts.md#cordboardsmswaiting
      - alert: CordboardWebhookDelayed
        expr: max by (cordboard_cluster, tenant_name, webhook) (cordboard_node_webhook_delay_seconds) > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Webhook {{ $labels.webhook }} of tenant {{ $labels.tenant_name }} is not receiving its events: run cordctl webhook list for the reason"
          runbook_url: docs/alerts.md#cordboardwebhookdelayed
      - alert: CordboardGatewayFaulty
        expr: cordboard_gateway_faulty == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Gateway {{ $labels.instance }} has a fault of its own, and leaves new calls to healthier gateways"
          runbook_url: docs/alerts.md#cordboardgatewayfaulty
      - alert: CordboardGatewayBehind
        expr: >-
          cordboard_gateway_directory_version
          < on (cordboard_cluster) group_left () max by (cordboard_cluster) (cordboard_node_directory_version)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Gateway {{ $labels.instance }} is not receiving configuration changes: check its log"
          runbook_url: docs/alerts.md#cordboardgatewaybehind
      # A gateway that is starting or draining refuses calls on purpose, which matters only if no other takes them.
      - alert: CordboardCallsRefused
        expr: >-
          sum by (cordboard_cluster) (increase(cordboard_gateway_calls_refused_total[5m]) > 0
          or cordboard_gateway_calls_refused_total > 0
          and on (job, instance) time() - process_start_time_seconds < 300)
          or (sum by (cordboard_cluster) (rate(cordboard_gateway_calls_rejected_total{cause="unavailable"}[1m])) > 0
          unless sum by (cordboard_cluster) (rate(cordboard_gateway_calls_offered_total[1m])) > 0)
        # The last call that was taken stays in its window for up to a minute.
        for: 45s
        labels: { severity: critical }
        annotations:
          summary: "Gateways are turning new calls away: run cordctl call list --refused for the reason"
          runbook_url: docs/alerts.md#cordboardcallsrefused
      - alert: CordboardMediaOverloaded
        expr: rate(cordboard_gateway_admission_total{verdict="refused_media"}[5m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Gateway {{ $labels.instance }} is rejecting new calls because its media threads are full"
          runbook_url: docs/alerts.md#cordboardmediaoverloaded
      - alert: CordboardPagesOld
        # The tabs that share a stream wait while it is down. The others each retry their own.
        expr: >-
          cordboard_desk_tabs_waiting > 0.5 * cordboard_desk_pages
          or rate(cordboard_desk_watches_lost_total[2m]) > 0.1 * avg_over_time(cordboard_desk_pages[2m])
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Desk {{ $labels.instance }} receives no live updates from the nodes: browsers show stale data"
          runbook_url: docs/alerts.md#cordboardpagesold
      - alert: CordboardSetupSlow
        expr: >-
          histogram_quantile(0.99,
          sum by (cordboard_cluster, le) (rate(cordboard_gateway_call_setup_seconds_bucket[5m]))) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Call setup is slow: the 99th percentile is {{ $value | humanizeDuration }}"
          runbook_url: docs/alerts.md#cordboardsetupslow
      - alert: CordboardCarrierDown
        expr: >-
          sum by (cordboard_cluster, trunk) (cordboard_gateway_trunk_addresses{state="up"}) == 0
          and sum by (cordboard_cluster, trunk) (cordboard_gateway_trunk_addresses{state="down"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "SIP trunk {{ $labels.trunk }} is down: none of its hosts responds"
          runbook_url: docs/alerts.md#cordboardcarrierdown
      - alert: CordboardSoundBad
        expr: >-
          histogram_quantile(0.95,
          sum by (cordboard_cluster, le, way) (rate(cordboard_gateway_sound_loss_ratio_bucket[10m]))) > 0.05
          and sum by (cordboard_cluster, way) (rate(cordboard_gateway_sound_loss_ratio_count[10m])) * 600 > 20
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "RTP packet loss is high: 5% of call legs lose at least {{ $value | humanizePercentage }} of {{ $labels.way }} audio"
          runbook_url: docs/alerts.md#cordboardsoundbad
      - alert: CordboardPoorAudio
        expr: >-
          sum by (cordboard_cluster, trunk) (rate(cordboard_gateway_poor_audio_legs_total[10m]))
          / sum by (cordboard_cluster, trunk) (rate(cordboard_gateway_answered_legs_total[10m])) > 0.2
          and sum by (cordboard_cluster, trunk) (increase(cordboard_gateway_poor_audio_legs_total[10m])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the call legs of {{ if $labels.trunk }}trunk {{ $labels.trunk }}{{ else }}agents' phones{{ end }} have poor audio"
          runbook_url: docs/alerts.md#cordboardpooraudio
      - alert: CordboardCallsDropped
        expr: >-
          sum by (cordboard_cluster, trunk) (rate(cordboard_gateway_dropped_legs_total[10m]))
          / sum by (cordboard_cluster, trunk) (rate(cordboard_gateway_answered_legs_total[10m])) > 0.05
          and sum by (cordboard_cluster, trunk) (increase(cordboard_gateway_dropped_legs_total[10m])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the call legs of {{ if $labels.trunk }}trunk {{ $labels.trunk }}{{ else }}agents' phones{{ end }} are dropped"
          runbook_url: docs/alerts.md#cordboardcallsdropped
      - alert: CordboardPortsMissing
        expr: >-
          increase(cordboard_gateway_media_ports_missing_total[5m]) > 0
          or cordboard_gateway_media_ports_missing_total > 0
          and on (job, instance) time() - process_start_time_seconds < 300
        labels: { severity: critical }
        annotations:
          summary: "Gateway {{ $labels.instance }} has run out of RTP ports and is dropping calls: widen its RTP port range"
          runbook_url: docs/alerts.md#cordboardportsmissing
      - alert: CordboardCallsOutRefused
        expr: sum by (cordboard_cluster) (increase(cordboard_gateway_calls_out_refused_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanize }} outbound calls were rejected because an agent exceeded a call limit: check for toll fraud"
          runbook_url: docs/alerts.md#cordboardcallsoutrefused
      - alert: CordboardLimitReached
        expr: >-
          sum by (cordboard_cluster, limit) (
          increase(cordboard_node_limit_reached_total{limit!="disk"}[5m])
          or increase(cordboard_desk_limit_reached_total[5m])) > 0
        labels: { severity: info }
        annotations:
          summary: "The resource limit {{ $labels.limit }} was reached {{ $value | humanize }} times in 5 minutes: see docs/reference/limits.md"
          runbook_url: docs/alerts.md#cordboardlimitreached
      - alert: CordboardMoveFailed
        expr: sum by (cordboard_cluster) (increase(cordboard_node_tenant_moves_total{outcome="failed"}[15m])) > 0
        labels: { severity: info }
        annotations:
          summary: "Moving a tenant to another shard failed: the tenant remains on its original shard"
          runbook_url: docs/alerts.md#cordboardmovefailed
      - alert: CordboardCertificateRefused
        expr: increase(cordboard_gateway_certificate_failures_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Gateway {{ $labels.instance }} cannot load its new TLS certificate and still uses the old one: check its log"
          runbook_url: docs/alerts.md#cordboardcertificaterefused
      - alert: CordboardCertificateExpiring
        expr: cordboard_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 14 days: renew it"
          runbook_url: docs/alerts.md#cordboardcertificateexpiring
      - alert: CordboardCertificateExpiring
        expr: cordboard_certificate_expiry_timestamp_seconds - time() < 2 * 86400
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 2 days or has expired: renew it"
          runbook_url: docs/alerts.md#cordboardcertificateexpiring
      - alert: CordboardBackupOld
        # A nightly backup may be two hours late.
        expr: time() - max by (cordboard_cluster) (cordboard_node_last_backup_timestamp_seconds > 0) > 26 * 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The latest backup is {{ $value | humanizeDuration }} old"
          runbook_url: docs/alerts.md#cordboardbackupold
      - alert: CordboardBackupMissing
        expr: max by (cordboard_cluster) (cordboard_node_last_backup_timestamp_seconds) == 0
        for: 26h
        labels: { severity: info }
        annotations:
          summary: "The cluster has no recorded backup: run cordctl backup save"
          runbook_url: docs/alerts.md#cordboardbackupmissing
      - alert: CordboardHistoryDatabaseDown
        # Calls continue and the nodes buffer the records, so this is critical only once the buffer fills.
        expr: max by (cordboard_cluster) (cordboard_node_history_database_configured - cordboard_node_history_database_up) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Records cannot be written to the history database: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardhistorydatabasedown
      - alert: CordboardHistoryLag
        expr: max by (cordboard_cluster) (cordboard_node_history_lag_seconds and cordboard_node_history_database_up == 1) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The history database is {{ $value | humanizeDuration }} behind"
          runbook_url: docs/alerts.md#cordboardhistorylag
      - alert: CordboardHistoryBufferFilling
        expr: max by (cordboard_cluster) (cordboard_node_history_buffer_ratio) >= 0.25
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The records that wait for the history database fill {{ $value | humanizePercentage }} of the nodes' buffer"
          runbook_url: docs/alerts.md#cordboardhistorybufferfilling
      - alert: CordboardHistoryBufferFilling
        expr: max by (cordboard_cluster) (cordboard_node_history_buffer_ratio) >= 0.5
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The records that wait for the history database fill {{ $value | humanizePercentage }} of the nodes' buffer"
          runbook_url: docs/alerts.md#cordboardhistorybufferfilling
      - alert: CordboardHistoryBufferShort
        expr: min by (cordboard_cluster) (cordboard_node_history_buffer_left_seconds and cordboard_node_history_database_configured == 1) < 8 * 3600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The nodes can buffer records for the history database for only {{ $value | humanizeDuration }}"
          runbook_url: docs/alerts.md#cordboardhistorybuffershort
      - alert: CordboardDatabaseRewound
        expr: max by (cordboard_cluster) (cordboard_node_history_recent_rewinds) > 0
        labels: { severity: warning }
        annotations:
          summary: "The history database has gone back in time: run cordctl status to see what was lost and recovered"
          runbook_url: docs/alerts.md#cordboarddatabaserewound
      - alert: CordboardDatabaseSuspended
        expr: max by (cordboard_cluster) (cordboard_node_history_suspended_tenants) > 0
        labels: { severity: critical }
        annotations:
          summary: "Campaigns, SMS and retention are suspended until an admin runs cordctl database resume"
          runbook_url: docs/alerts.md#cordboarddatabasesuspended
      - alert: CordboardHistoryRecordsDropped
        # A gap is counted only when the export resumes, so a full buffer fires the alert too.
        expr: >-
          sum by (cordboard_cluster) (increase(cordboard_node_history_gaps_total[1h]) > 0
          or cordboard_node_history_gaps_total > 0
          and on (job, instance) time() - process_start_time_seconds < 3600)
          or max by (cordboard_cluster) (cordboard_node_history_buffer_ratio) >= 1
        labels: { severity: critical }
        annotations:
          summary: "Records were lost before they reached the history database"
          runbook_url: docs/alerts.md#cordboardhistoryrecordsdropped
      - alert: CordboardDataLost
        expr: max by (cordboard_cluster) (cordboard_node_data_losses) > 0
        labels: { severity: warning }
        annotations:
          summary: "Data was lost: run cordctl status to see what and from when"
          runbook_url: docs/alerts.md#cordboarddatalost
      - alert: CordboardScimRefused
        expr: max by (cordboard_cluster) (cordboard_node_scim_refused_users) > 0
        labels: { severity: warning }
        annotations:
          summary: "The identity provider was not allowed to change a user, who may have left: run cordctl agent access"
          runbook_url: docs/alerts.md#cordboardscimrefused
      - alert: CordboardRecordingsQuarantined
        expr: max by (cordboard_cluster) (cordboard_node_quarantined_recordings) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} recordings without a call record wait for an admin"
          runbook_url: docs/alerts.md#cordboardrecordingsquarantined
      - alert: CordboardJournalShort
        expr: min by (cordboard_cluster) (cordboard_node_journal_forecast_seconds) < 7 * 86400
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "At the current rate, the journal covers database backups of only the last {{ $value | humanizeDuration }}"
          runbook_url: docs/alerts.md#cordboardjournalshort
      - alert: CordboardDirectoryLarge
        expr: max by (cordboard_cluster) (cordboard_node_directory_size_bytes) > 256 * 1024 * 1024
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The directory has grown to {{ $value | humanize1024 }}B"
          runbook_url: docs/alerts.md#cordboarddirectorylarge
      - alert: CordboardHistoryWorkerRefused
        expr: max by (cordboard_cluster) (cordboard_node_history_refused_workers) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A worker has another --database than the cluster, so it is not used for history"
          runbook_url: docs/alerts.md#cordboardhistoryworkerrefused
      - alert: CordboardHistoryRetentionFailing
        expr: sum by (cordboard_cluster) (increase(cordboard_node_history_retention_failures_total[10m])) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Expired rows cannot be deleted from the history database"
          runbook_url: docs/alerts.md#cordboardhistoryretentionfailing
      - alert: CordboardRecordingSpoolShort
        expr: cordboard_gateway_recording_spool_left_seconds < 600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The recording spool of gateway {{ $labels.instance }} has room for only {{ $value | humanizeDuration }}"
          runbook_url: docs/alerts.md#cordboardrecordingspoolshort
      - alert: CordboardRecordingSpoolFilling
        expr: cordboard_gateway_recording_spool_bytes / (cordboard_gateway_recording_spool_limit_bytes > 0) >= 0.25
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The recording spool of gateway {{ $labels.instance }} is {{ $value | humanizePercentage }} full: check the recording store"
          runbook_url: docs/alerts.md#cordboardrecordingspoolfilling
      - alert: CordboardRecordingSpoolAlmostFull
        # A busy gateway fills its spool within minutes, so this alert looks at the rate instead of the level.
        expr: >-
          (cordboard_gateway_recording_spool_limit_bytes - cordboard_gateway_recording_spool_bytes)
          / (deriv(cordboard_gateway_recording_spool_bytes[1m]) > 0) < 600
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "The recording spool of gateway {{ $labels.instance }} will be full within ten minutes: repair the recording store"
          runbook_url: docs/alerts.md#cordboardrecordingspoolalmostfull
      - alert: CordboardRecordingSpoolAbandoned
        expr: >-
          max by (cordboard_cluster) (increase(cordboard_node_recording_spools_abandoned_total[1h]) > 0
          or cordboard_node_recording_spools_abandoned_total > 0
          and on (job, instance) time() - process_start_time_seconds < 3600)
        labels: { severity: critical }
        annotations:
          summary: "A gateway has stopped with recorded audio that is not in the recording store"
          runbook_url: docs/alerts.md#cordboardrecordingspoolabandoned
      - alert: CordboardRecordingAudioDropped
        expr: >-
          increase(cordboard_gateway_recording_dropped_seconds_total[10m]) > 0
          or cordboard_gateway_recording_dropped_seconds_total > 0
          and on (job, instance) time() - process_start_time_seconds < 600
        labels: { severity: critical }
        annotations:
          summary: "Gateway {{ $labels.instance }} has dropped audio of call recordings ({{ $labels.cause }})"
          runbook_url: docs/alerts.md#cordboardrecordingaudiodropped
      - alert: CordboardRecordingStoreMissing
        expr: >-
          increase(cordboard_gateway_recordings_without_store_total[10m]) > 0
          or cordboard_gateway_recordings_without_store_total > 0
          and on (job, instance) time() - process_start_time_seconds < 600
        labels: { severity: critical }
        annotations:
          summary: "Gateway {{ $labels.instance }} cannot record calls, because it has no --recording-store"
          runbook_url: docs/alerts.md#cordboardrecordingstoremissing
      - alert: CordboardRecordingBacklog
        expr: max by (cordboard_cluster) (cordboard_node_recording_delay_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Call recordings have waited for a worker for more than ten minutes"
          runbook_url: docs/alerts.md#cordboardrecordingbacklog
      - alert: CordboardTranscriptBacklog
        expr: max by (cordboard_cluster) (cordboard_node_transcript_delay_seconds) > 1500
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Recordings or voicemails have waited for their transcripts for more than 30 minutes"
          runbook_url: docs/alerts.md#cordboardtranscriptbacklog
      - alert: CordboardRecordingDamaged
        expr: >-
          sum by (cordboard_cluster) (increase(cordboard_worker_recording_damaged_objects_total[1h]) > 0
          or cordboard_worker_recording_damaged_objects_total > 0
          and on (job, instance) time() - process_start_time_seconds < 3600)
        labels: { severity: critical }
        annotations:
          summary: "A worker has found a damaged or altered object in the recording store"
          runbook_url: docs/alerts.md#cordboardrecordingdamaged
      - alert: CordboardRecordingKeyMissing
        expr: max by (cordboard_cluster) (cordboard_node_recording_keys_unavailable) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Recording keys are unavailable, so recordings cannot be made or played: check --recording-master-key"
          runbook_url: docs/alerts.md#cordboardrecordingkeymissing
      - alert: CordboardRecordingMaintenanceFailing
        expr: sum by (cordboard_cluster) (increase(cordboard_node_recording_failures_total{operation=~"expire|rewrap"}[10m])) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Expired recordings cannot be deleted, or a key rotation cannot finish"
          runbook_url: docs/alerts.md#cordboardrecordingmaintenancefailing
      - alert: CordboardCampaignPaused
        expr: max by (cordboard_cluster, tenant_name, campaign) (cordboard_node_campaign_paused_automatically) > 0
        labels: { severity: warning }
        annotations:
          summary: "Campaign {{ $labels.campaign }} of tenant {{ $labels.tenant_name }} was paused automatically: run cordctl campaign get for the reason"
          runbook_url: docs/alerts.md#cordboardcampaignpaused
      - alert: CordboardQueueWaitLong
        expr: >-
          max by (cordboard_cluster, tenant, queue) (cordboard_node_queue_longest_wait_seconds)
          * on (cordboard_cluster, tenant) group_left (tenant_name)
          group by (cordboard_cluster, tenant, tenant_name) (cordboard_node_tenant_info) > 300
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A caller has waited {{ $value | humanizeDuration }} in queue {{ $labels.queue }} of tenant {{ $labels.tenant_name }}"
          runbook_url: docs/alerts.md#cordboardqueuewaitlong
      - alert: CordboardServiceLevelLow
        # The metric restarts every 15 minutes, so it is averaged. The service level of a few calls means little.
        expr: >-
          max by (cordboard_cluster, tenant, queue) (avg_over_time(cordboard_node_queue_service_level_ratio[30m]))
          * on (cordboard_cluster, tenant) group_left (tenant_name)
          group by (cordboard_cluster, tenant, tenant_name) (cordboard_node_tenant_info) < 0.8
          and on (cordboard_cluster, tenant, queue) max by (cordboard_cluster, tenant, queue) (
          increase(cordboard_node_queue_answered_calls_total[30m])
          + increase(cordboard_node_queue_abandoned_calls_total[30m])) >= 20
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The service level of queue {{ $labels.queue }} of tenant {{ $labels.tenant_name }} is {{ $value | humanizePercentage }}"
          runbook_url: docs/alerts.md#cordboardservicelevellow
      # Begin of the part that is generated from cluster/health/src/kinds.rs.
      - alert: CordboardDatabaseFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="database"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The database{{ with $labels.name }} {{ . }}{{ end }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboarddatabasefailing
      - alert: CordboardRecordingStoreFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="recording_store"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The recording store{{ with $labels.name }} {{ . }}{{ end }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardrecordingstorefailing
      - alert: CordboardMasterKeyFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="master_key"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The master key{{ with $labels.name }} {{ . }}{{ end }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardmasterkeyfailing
      - alert: CordboardVoicemailStoreFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="voicemail_store"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The voicemail store{{ with $labels.name }} {{ . }}{{ end }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardvoicemailstorefailing
      - alert: CordboardSpeechToTextFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="speech_to_text"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The speech-to-text engine{{ with $labels.name }} {{ . }}{{ end }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardspeechtotextfailing
      - alert: CordboardTextToSpeechFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="text_to_speech"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The text-to-speech engine{{ with $labels.name }} {{ . }}{{ end }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardtexttospeechfailing
      - alert: CordboardLanguageModelFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="language_model"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The language model{{ with $labels.name }} {{ . }}{{ end }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardlanguagemodelfailing
      - alert: CordboardSmtpFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="smtp"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The SMTP server{{ with $labels.name }} {{ . }}{{ end }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardsmtpfailing
      - alert: CordboardTrunkFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="trunk"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The trunk{{ with $labels.name }} {{ . }}{{ end }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardtrunkfailing
      - alert: CordboardSmsProviderFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="sms_provider"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The SMS provider{{ with $labels.name }} {{ . }}{{ end }} of tenant {{ $labels.tenant_name }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardsmsproviderfailing
      - alert: CordboardInboxImapFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="inbox_imap"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The inbox IMAP server{{ with $labels.name }} {{ . }}{{ end }} of tenant {{ $labels.tenant_name }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardinboximapfailing
      - alert: CordboardInboxSmtpFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="inbox_smtp"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The inbox SMTP server{{ with $labels.name }} {{ . }}{{ end }} of tenant {{ $labels.tenant_name }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardinboxsmtpfailing
      - alert: CordboardLookupFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="lookup"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The lookup server{{ with $labels.name }} {{ . }}{{ end }} of tenant {{ $labels.tenant_name }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardlookupfailing
      - alert: CordboardWebhookFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="webhook"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The webhook{{ with $labels.name }} {{ . }}{{ end }} of tenant {{ $labels.tenant_name }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardwebhookfailing
      - alert: CordboardIdentityProviderFailing
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{kind="identity_provider"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The identity provider{{ with $labels.name }} {{ . }}{{ end }} of tenant {{ $labels.tenant_name }} is failing: run cordctl status for the reason"
          runbook_url: docs/alerts.md#cordboardidentityproviderfailing
      # End of the generated part.

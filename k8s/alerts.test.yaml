# Unit tests for the alerting rules. Run them with `promtool test rules alerts.test.yaml`.
rule_files: [alerts.yaml]
evaluation_interval: 15s
tests:
  # A healthy cluster raises no alert, although a node changes its address and one of a trunk's two hosts is down.
  - interval: 1m
    input_series:
      - { series: 'cordboard_node_shard_leads{shard="1",instance="a"}', values: '1+0x60' }
      - { series: 'cordboard_node_shard_leads{shard="1",instance="b"}', values: '0+0x60' }
      - { series: 'cordboard_node_build_info{id="n1",instance="a"}', values: '1+0x60' }
      - { series: 'cordboard_node_build_info{id="n2",instance="b"}', values: '1+0x20 _x40' }
      - { series: 'cordboard_node_build_info{id="n2",instance="c"}', values: '_x22 1+0x40' }
      - { series: 'cordboard_node_shard_applied_index{shard="1",instance="a"}', values: '1000+500x60' }
      - { series: 'cordboard_node_shard_applied_index{shard="1",instance="b"}', values: '500+500x60' }
      - { series: 'cordboard_node_shard_term{shard="1",instance="a"}', values: '2+0x30 3+0x30' }
      - { series: 'cordboard_node_disk_size_bytes{instance="a"}', values: '100+0x60' }
      - { series: 'cordboard_node_disk_free_bytes{instance="a"}', values: '50+0x60' }
      - { series: 'cordboard_node_raft_log_pending_flush_seconds{instance="a"}', values: '1+0x60' }
      - { series: 'cordboard_node_raft_log_flushes_total{instance="a"}', values: '0+100x60' }
      - { series: 'cordboard_node_raft_log_flush_seconds_total{instance="a"}', values: '0+2x60' }
      - { series: 'cordboard_node_clock_offset_seconds{instance="a"}', values: '-1+0x60' }
      - { series: 'cordboard_node_log_time_ahead_seconds{tenant="1",instance="a"}', values: '3+0x60' }
      - { series: 'cordboard_node_time_skipped_seconds{instance="a"}', values: '0+0x60' }
      - { series: 'cordboard_node_directory_time_ahead_seconds{instance="a"}', values: '3+0x60' }
      # One gateway is draining, and another takes the calls.
      - { series: 'cordboard_gateway_calls_rejected_total{cause="unavailable",instance="h"}', values: '0+60x60' }
      - { series: 'cordboard_gateway_calls_offered_total{instance="g"}', values: '0+60x60' }
      - { series: 'cordboard_node_records_buffered{instance="a"}', values: '0 5000 0+0x60' }
      - { series: 'cordboard_node_tenant_quarantined{tenant_name="acme",instance="a"}', values: '1+0x10 stale' }
      - { series: 'cordboard_node_record_gaps{instance="a"}', values: '0+0x10 1+0x20 0+0x30' }
      - { series: 'cordboard_node_sounds_missing{instance="a"}', values: '0+0x40 9+0x5 0+0x15' }
      - { series: 'cordboard_node_reports_unsent{instance="a"}', values: '0+0x10 2+0x20 0+0x30' }
      - { series: 'cordboard_node_webhook_delay_seconds{instance="a",tenant_name="main",webhook="crm"}', values: '0+0x33 0+60x12 0+0x15' }
      - { series: 'cordboard_node_directory_version{instance="a"}', values: '7+0x60' }
      - { series: 'cordboard_gateway_directory_version{instance="g"}', values: '7+0x60' }
      - { series: 'cordboard_gateway_calls_refused_total{instance="g"}', values: '4+0x60' }
      - { series: 'cordboard_gateway_admission_total{instance="g",verdict="refused_media"}', values: '4+0x60' }
      - { series: 'cordboard_gateway_calls_out_refused_total{instance="g"}', values: '4+0x60' }
      - { series: 'cordboard_gateway_call_setup_seconds_bucket{le="0.1",instance="g"}', values: '0+60x60' }
      - { series: 'cordboard_gateway_call_setup_seconds_bucket{le="2",instance="g"}', values: '0+60x60' }
      - { series: 'cordboard_gateway_call_setup_seconds_bucket{le="+Inf",instance="g"}', values: '0+60x60' }
      - { series: 'cordboard_gateway_trunk_addresses{trunk="carrier",state="up",instance="g"}', values: '1+0x60' }
      - { series: 'cordboard_gateway_trunk_addresses{trunk="carrier",state="down",instance="g"}', values: '1+0x60' }
      - { series: 'cordboard_gateway_trunk_addresses{trunk="inbound",state="up",instance="g"}', values: '0+0x60' }
      - { series: 'cordboard_gateway_trunk_addresses{trunk="inbound",state="down",instance="g"}', values: '0+0x60' }
      - { series: 'cordboard_gateway_sound_loss_ratio_bucket{way="received",le="0.01",instance="g"}', values: '0+60x60' }
      - { series: 'cordboard_gateway_sound_loss_ratio_bucket{way="received",le="0.1",instance="g"}', values: '0+61x60' }
      - { series: 'cordboard_gateway_sound_loss_ratio_bucket{way="received",le="+Inf",instance="g"}', values: '0+61x60' }
      - { series: 'cordboard_gateway_sound_loss_ratio_count{way="received",instance="g"}', values: '0+61x60' }
      - { series: 'cordboard_gateway_answered_legs_total{trunk="carrier",instance="g"}', values: '0+100x60' }
      - { series: 'cordboard_gateway_poor_audio_legs_total{trunk="carrier",instance="g"}', values: '0+10x60' }
      - { series: 'cordboard_gateway_answered_legs_total{instance="g"}', values: '0+100x60' }
      - { series: 'cordboard_gateway_dropped_legs_total{instance="g"}', values: '0+2x60' }
      - { series: 'cordboard_gateway_media_ports_missing_total{instance="g"}', values: '0+0x60' }
      - { series: 'cordboard_node_limit_reached_total{limit="mailbox",instance="a"}', values: '3+0x60' }
      - { series: 'cordboard_node_limit_reached_total{limit="disk",instance="a"}', values: '0+1x60' }
      - { series: 'cordboard_node_tenant_moves_total{outcome="failed",instance="a"}', values: '1+0x60' }
      - { series: 'cordboard_gateway_certificate_failures_total{instance="g"}', values: '0+0x60' }
      - { series: 'cordboard_desk_pages{instance="d"}', values: '100+0x60' }
      - { series: 'cordboard_desk_watches_lost_total{instance="d"}', values: '0+0x43 100+0x17' }
      - { series: 'cordboard_desk_limit_reached_total{limit="log_ins",instance="d"}', values: '2+0x60' }
    alert_rule_test:
      - { alertname: CordboardShardWithoutLeader, eval_time: 45m }
      - { alertname: CordboardTenantQuarantined, eval_time: 45m }
      - { alertname: CordboardNodeGone, eval_time: 45m }
      - { alertname: CordboardReplicaBehind, eval_time: 45m }
      - { alertname: CordboardElections, eval_time: 45m }
      - { alertname: CordboardDiskFills, eval_time: 45m }
      - { alertname: CordboardDiskStalled, eval_time: 45m }
      - { alertname: CordboardDiskSlow, eval_time: 45m }
      - { alertname: CordboardClockWrong, eval_time: 45m }
      - { alertname: CordboardLogTimeAhead, eval_time: 45m }
      - { alertname: CordboardTimeJumped, eval_time: 45m }
      - { alertname: CordboardRecordsWait, eval_time: 45m }
      - { alertname: CordboardRecordsMissing, eval_time: 45m }
      - { alertname: CordboardAudioMissing, eval_time: 45m }
      - { alertname: CordboardReportsUnsent, eval_time: 45m }
      - { alertname: CordboardWebhookDelayed, eval_time: 45m }
      - { alertname: CordboardGatewayBehind, eval_time: 45m }
      - { alertname: CordboardCallsRefused, eval_time: 45m }
      - { alertname: CordboardMediaOverloaded, eval_time: 45m }
      - { alertname: CordboardPagesOld, eval_time: 45m }
      - { alertname: CordboardSetupSlow, eval_time: 45m }
      - { alertname: CordboardCarrierDown, eval_time: 45m }
      - { alertname: CordboardSoundBad, eval_time: 45m }
      - { alertname: CordboardPoorAudio, eval_time: 45m }
      - { alertname: CordboardCallsDropped, eval_time: 45m }
      - { alertname: CordboardPortsMissing, eval_time: 45m }
      - { alertname: CordboardCallsOutRefused, eval_time: 45m }
      - { alertname: CordboardLimitReached, eval_time: 45m }
      - { alertname: CordboardMoveFailed, eval_time: 45m }
      - { alertname: CordboardCertificateRefused, eval_time: 45m }
  # The same metrics with unhealthy values raise each alert, with the expected summary.
  - interval: 1m
    input_series:
      - { series: 'cordboard_node_shard_leads{shard="1",instance="a"}', values: '0+0x60' }
      - { series: 'cordboard_node_shard_leads{shard="1",instance="b"}', values: '0+0x60' }
      - { series: 'cordboard_node_build_info{id="n1",instance="a"}', values: '1+0x60' }
      - { series: 'cordboard_node_build_info{id="n2",instance="b"}', values: '1+0x45 stale' }
      - { series: 'cordboard_node_shard_applied_index{shard="1",instance="a"}', values: '1000+500x60' }
      - { series: 'cordboard_node_shard_applied_index{shard="1",instance="b"}', values: '500+0x60' }
      - { series: 'cordboard_node_shard_term{shard="1",instance="a"}', values: '1+1x60' }
      - { series: 'cordboard_node_disk_size_bytes{instance="a"}', values: '100+0x60' }
      - { series: 'cordboard_node_disk_free_bytes{instance="a"}', values: '10+0x60' }
      - { series: 'cordboard_node_raft_log_pending_flush_seconds{instance="a"}', values: '0+60x60' }
      - { series: 'cordboard_node_raft_log_flushes_total{instance="a"}', values: '0+100x60' }
      - { series: 'cordboard_node_raft_log_flush_seconds_total{instance="a"}', values: '0+30x60' }
      - { series: 'cordboard_node_clock_offset_seconds{instance="a"}', values: '-28800+0x60' }
      - { series: 'cordboard_node_log_time_ahead_seconds{tenant="1",instance="a"}', values: '28800-6x60' }
      - { series: 'cordboard_node_time_skipped_seconds{instance="a"}', values: '28800+0x60' }
      - { series: 'cordboard_node_directory_time_ahead_seconds{instance="a"}', values: '3+0x60' }
      - { series: 'cordboard_node_records_buffered{instance="a"}', values: '5000+0x60' }
      - { series: 'cordboard_node_tenant_quarantined{tenant_name="acme",instance="a"}', values: '1+0x60' }
      - { series: 'cordboard_node_record_gaps{instance="a"}', values: '1+0x240' }
      - { series: 'cordboard_node_sounds_missing{instance="a"}', values: '3+0x60' }
      - { series: 'cordboard_node_reports_unsent{instance="a"}', values: '2+0x120' }
      - { series: 'cordboard_node_webhook_delay_seconds{instance="a",tenant_name="main",webhook="crm"}', values: '0+60x60' }
      - { series: 'cordboard_node_directory_version{instance="a"}', values: '7+0x60' }
      - { series: 'cordboard_gateway_directory_version{instance="g"}', values: '6+0x60' }
      - { series: 'cordboard_gateway_calls_refused_total{instance="g"}', values: '0+60x120' }
      - { series: 'cordboard_gateway_admission_total{instance="g",verdict="refused_media"}', values: '0+60x120' }
      - { series: 'cordboard_gateway_calls_out_refused_total{instance="g"}', values: '0+1x120' }
      - { series: 'cordboard_gateway_call_setup_seconds_bucket{le="0.1",instance="g"}', values: '0+30x60' }
      - { series: 'cordboard_gateway_call_setup_seconds_bucket{le="2",instance="g"}', values: '0+60x60' }
      - { series: 'cordboard_gateway_call_setup_seconds_bucket{le="+Inf",instance="g"}', values: '0+60x60' }
      - { series: 'cordboard_gateway_trunk_addresses{trunk="carrier",state="up",instance="g"}', values: '0+0x60' }
      - { series: 'cordboard_gateway_trunk_addresses{trunk="carrier",state="down",instance="g"}', values: '1+0x60' }
      - { series: 'cordboard_gateway_trunk_addresses{trunk="inbound",state="up",instance="g"}', values: '0+0x60' }
      - { series: 'cordboard_gateway_trunk_addresses{trunk="inbound",state="down",instance="g"}', values: '0+0x60' }
      - { series: 'cordboard_gateway_sound_loss_ratio_bucket{way="received",le="0.01",instance="g"}', values: '0+10x60' }
      - { series: 'cordboard_gateway_sound_loss_ratio_bucket{way="received",le="0.1",instance="g"}', values: '0+61x60' }
      - { series: 'cordboard_gateway_sound_loss_ratio_bucket{way="received",le="+Inf",instance="g"}', values: '0+61x60' }
      - { series: 'cordboard_gateway_sound_loss_ratio_count{way="received",instance="g"}', values: '0+61x60' }
      - { series: 'cordboard_gateway_answered_legs_total{trunk="carrier",instance="g"}', values: '0+100x60' }
      - { series: 'cordboard_gateway_poor_audio_legs_total{trunk="carrier",instance="g"}', values: '0+50x60' }
      - { series: 'cordboard_gateway_answered_legs_total{instance="g"}', values: '0+100x60' }
      - { series: 'cordboard_gateway_dropped_legs_total{instance="g"}', values: '0+10x60' }
      - { series: 'cordboard_gateway_media_ports_missing_total{instance="g"}', values: '0+1x60' }
      - { series: 'cordboard_node_limit_reached_total{limit="mailbox",instance="a"}', values: '0+1x60' }
      - { series: 'cordboard_node_limit_reached_total{limit="disk",instance="a"}', values: '0+1x60' }
      - { series: 'cordboard_node_tenant_moves_total{outcome="failed",instance="a"}', values: '0+0x50 1+0x10' }
      - { series: 'cordboard_gateway_certificate_failures_total{instance="g"}', values: '0+1x60' }
      - { series: 'cordboard_desk_pages{instance="d"}', values: '100+0x60' }
      - { series: 'cordboard_desk_watches_lost_total{instance="d"}', values: '0+1500x60' }
      - { series: 'cordboard_desk_limit_reached_total{limit="log_ins",instance="d"}', values: '0+2x60' }
    alert_rule_test:
      - alertname: CordboardShardWithoutLeader
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: critical, shard: "1" }, exp_annotations: { summary: "Shard 1 has no Raft leader: tenants on this shard cannot receive new calls", runbook_url: "docs/alerts.md#cordboardshardwithoutleader" } }
      - alertname: CordboardTenantQuarantined
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: critical, tenant_name: acme }, exp_annotations: { summary: "Tenant acme is quarantined after a panic: run cordctl tenant recover", runbook_url: "docs/alerts.md#cordboardtenantquarantined" } }
      - alertname: CordboardNodeGone
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "Prometheus cannot reach 1 of the cluster's nodes: another failure can cause a loss of quorum", runbook_url: "docs/alerts.md#cordboardnodegone" } }
      - alertname: CordboardReplicaBehind
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: warning, shard: "1" }, exp_annotations: { summary: "A replica of shard 1 is lagging: check the node's network and disk latency", runbook_url: "docs/alerts.md#cordboardreplicabehind" } }
      - alertname: CordboardElections
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: warning, shard: "1" }, exp_annotations: { summary: "Shard 1 had 15 leader elections in 15 minutes: check CPU and disk latency", runbook_url: "docs/alerts.md#cordboardelections" } }
      - alertname: CordboardDiskFills
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: a, severity: warning }, exp_annotations: { summary: "Node a has only 10% of its disk space free", runbook_url: "docs/alerts.md#cordboarddiskfills" } }
      - alertname: CordboardDiskStalled
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: a, severity: warning }, exp_annotations: { summary: "The disk of node a finishes no write: the node takes no part in its shards", runbook_url: "docs/alerts.md#cordboarddiskstalled" } }
      - alertname: CordboardDiskSlow
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: a, severity: warning }, exp_annotations: { summary: "The disk of node a takes over 100 ms for an fsync, which delays calls", runbook_url: "docs/alerts.md#cordboarddiskslow" } }
      - alertname: CordboardClockWrong
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: a, severity: warning }, exp_annotations: { summary: "The clock of node a differs from the cluster's time: check NTP", runbook_url: "docs/alerts.md#cordboardclockwrong" } }
      - alertname: CordboardLogTimeAhead
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { tenant: "1", severity: critical }, exp_annotations: { summary: "The time of tenant 1 is in the future, so its opening hours and records are wrong", runbook_url: "docs/alerts.md#cordboardlogtimeahead" } }
      - alertname: CordboardTimeJumped
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "The cluster's time has jumped, and retention waits for an admin: run cordctl status", runbook_url: "docs/alerts.md#cordboardtimejumped" } }
      - alertname: CordboardRecordsWait
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: a, severity: warning }, exp_annotations: { summary: "The disk of node a is too slow: call detail records (CDRs) are waiting to be written", runbook_url: "docs/alerts.md#cordboardrecordswait" } }
      - alertname: CordboardRecordsMissing
        eval_time: 200m
        exp_alerts:
          - { exp_labels: { instance: a, severity: info }, exp_annotations: { summary: "Node a is missing call detail records (CDRs) that no other node can supply", runbook_url: "docs/alerts.md#cordboardrecordsmissing" } }
      - alertname: CordboardAudioMissing
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: a, severity: warning }, exp_annotations: { summary: "Node a is missing the audio of some prompts or voicemails", runbook_url: "docs/alerts.md#cordboardaudiomissing" } }
      - alertname: CordboardReportsUnsent
        eval_time: 90m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "Scheduled reports could not be e-mailed to 2 recipients: run cordctl report list for the reason", runbook_url: "docs/alerts.md#cordboardreportsunsent" } }
      - alertname: CordboardWebhookDelayed
        eval_time: 20m
        exp_alerts:
          - { exp_labels: { tenant_name: main, webhook: crm, severity: warning }, exp_annotations: { summary: "Webhook crm of tenant main is not receiving its events: run cordctl webhook list for the reason", runbook_url: "docs/alerts.md#cordboardwebhookdelayed" } }
      - alertname: CordboardGatewayBehind
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: g, severity: warning }, exp_annotations: { summary: "Gateway g is not receiving configuration changes: check its log", runbook_url: "docs/alerts.md#cordboardgatewaybehind" } }
      - alertname: CordboardCallsRefused
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "Gateways are turning new calls away: run cordctl call list --refused for the reason", runbook_url: "docs/alerts.md#cordboardcallsrefused" } }
      - alertname: CordboardMediaOverloaded
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: g, verdict: refused_media, severity: warning }, exp_annotations: { summary: "Gateway g is rejecting new calls because its media threads are full", runbook_url: "docs/alerts.md#cordboardmediaoverloaded" } }
      - alertname: CordboardPagesOld
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: d, severity: critical }, exp_annotations: { summary: "Desk d receives no live updates from the nodes: browsers show stale data", runbook_url: "docs/alerts.md#cordboardpagesold" } }
      - alertname: CordboardSetupSlow
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "Call setup is slow: the 99th percentile is 1.962s", runbook_url: "docs/alerts.md#cordboardsetupslow" } }
      - alertname: CordboardCarrierDown
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: critical, trunk: carrier }, exp_annotations: { summary: "SIP trunk carrier is down: none of its hosts responds", runbook_url: "docs/alerts.md#cordboardcarrierdown" } }
      - alertname: CordboardSoundBad
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: warning, way: received }, exp_annotations: { summary: "RTP packet loss is high: 5% of call legs lose at least 9.462% of received audio", runbook_url: "docs/alerts.md#cordboardsoundbad" } }
      - alertname: CordboardPoorAudio
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: warning, trunk: carrier }, exp_annotations: { summary: "50% of the call legs of trunk carrier have poor audio", runbook_url: "docs/alerts.md#cordboardpooraudio" } }
      - alertname: CordboardCallsDropped
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "10% of the call legs of agents' phones are dropped", runbook_url: "docs/alerts.md#cordboardcallsdropped" } }
      - alertname: CordboardPortsMissing
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: g, severity: critical }, exp_annotations: { summary: "Gateway g has run out of RTP ports and is dropping calls: widen its RTP port range", runbook_url: "docs/alerts.md#cordboardportsmissing" } }
      - alertname: CordboardCallsOutRefused
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "15 outbound calls were rejected because an agent exceeded a call limit: check for toll fraud", runbook_url: "docs/alerts.md#cordboardcallsoutrefused" } }
      - alertname: CordboardLimitReached
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { limit: log_ins, severity: info }, exp_annotations: { summary: "The resource limit log_ins was reached 10 times in 5 minutes: see docs/reference/limits.md", runbook_url: "docs/alerts.md#cordboardlimitreached" } }
          - { exp_labels: { limit: mailbox, severity: info }, exp_annotations: { summary: "The resource limit mailbox was reached 5 times in 5 minutes: see docs/reference/limits.md", runbook_url: "docs/alerts.md#cordboardlimitreached" } }
      - alertname: CordboardMoveFailed
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { severity: info }, exp_annotations: { summary: "Moving a tenant to another shard failed: the tenant remains on its original shard", runbook_url: "docs/alerts.md#cordboardmovefailed" } }
      - alertname: CordboardCertificateRefused
        eval_time: 55m
        exp_alerts:
          - { exp_labels: { instance: g, severity: warning }, exp_annotations: { summary: "Gateway g cannot load its new TLS certificate and still uses the old one: check its log", runbook_url: "docs/alerts.md#cordboardcertificaterefused" } }
  # Every process of one cluster dies after 5 minutes. A healthy second cluster must not hide that.
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_build_info{cordboard_cluster="east",id="n1",instance="east-node"}', values: '1+0x20 stale' }
      - { series: 'cordboard_gateway_build_info{cordboard_cluster="east",id="g1",instance="east-gateway"}', values: '1+0x20 stale' }
      - { series: 'cordboard_desk_build_info{cordboard_cluster="east",id="d1",instance="east-desk"}', values: '1+0x20 stale' }
      - { series: 'cordboard_node_build_info{cordboard_cluster="west",id="n1",instance="west-node"}', values: '1+0x240' }
      - { series: 'cordboard_gateway_build_info{cordboard_cluster="west",id="g1",instance="west-gateway"}', values: '1+0x240' }
      - { series: 'cordboard_desk_build_info{cordboard_cluster="west",id="d1",instance="west-desk"}', values: '1+0x240' }
    alert_rule_test:
      - { alertname: CordboardNoNodes, eval_time: 5m }
      - { alertname: CordboardNoGateways, eval_time: 5m }
      - { alertname: CordboardNoDesks, eval_time: 5m }
      - alertname: CordboardNoNodes
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { severity: critical, cordboard_cluster: east }, exp_annotations: { summary: "No node is running: new calls are refused", runbook_url: "docs/alerts.md#cordboardnonodes" } }
      - alertname: CordboardNoGateways
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { severity: critical, cordboard_cluster: east }, exp_annotations: { summary: "No gateway is running: no call can be made or received", runbook_url: "docs/alerts.md#cordboardnogateways" } }
      - alertname: CordboardNoDesks
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { severity: critical, cordboard_cluster: east }, exp_annotations: { summary: "No desk is running: the web application is unavailable", runbook_url: "docs/alerts.md#cordboardnodesks" } }
      - alertname: CordboardNoNodes
        eval_time: 59m
        exp_alerts:
          - { exp_labels: { severity: critical, cordboard_cluster: east }, exp_annotations: { summary: "No node is running: new calls are refused", runbook_url: "docs/alerts.md#cordboardnonodes" } }
      - alertname: CordboardNoGateways
        eval_time: 59m
        exp_alerts:
          - { exp_labels: { severity: critical, cordboard_cluster: east }, exp_annotations: { summary: "No gateway is running: no call can be made or received", runbook_url: "docs/alerts.md#cordboardnogateways" } }
      - alertname: CordboardNoDesks
        eval_time: 59m
        exp_alerts:
          - { exp_labels: { severity: critical, cordboard_cluster: east }, exp_annotations: { summary: "No desk is running: the web application is unavailable", runbook_url: "docs/alerts.md#cordboardnodesks" } }
  # The only worker of the cluster east dies after 5 minutes. West loses one of two, and north has embedded workers.
  - interval: 15s
    input_series:
      - { series: 'cordboard_worker_build_info{cordboard_cluster="east",id="w1"}', values: '1+0x20 stale' }
      - { series: 'cordboard_worker_build_info{cordboard_cluster="west",id="w1"}', values: '1+0x20 stale' }
      - { series: 'cordboard_worker_build_info{cordboard_cluster="west",id="w2"}', values: '1+0x40' }
      - { series: 'cordboard_node_build_info{cordboard_cluster="north",id="n1"}', values: '1+0x40' }
    alert_rule_test:
      - { alertname: CordboardNoWorkers, eval_time: 5m }
      - alertname: CordboardNoWorkers
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: critical, cordboard_cluster: east }
            exp_annotations: { summary: "No separate worker is running: without embedded workers, HTTP lookups, SSO and e-mail are unavailable", runbook_url: "docs/alerts.md#cordboardnoworkers" }
  # Prometheus has never seen a Cordboard process.
  - interval: 15s
    input_series:
      - { series: 'up{instance="a"}', values: '0+0x20' }
    alert_rule_test:
      - alertname: CordboardNoNodes
        eval_time: 2m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "No node is running: new calls are refused", runbook_url: "docs/alerts.md#cordboardnonodes" } }
      - alertname: CordboardNoGateways
        eval_time: 2m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "No gateway is running: no call can be made or received", runbook_url: "docs/alerts.md#cordboardnogateways" } }
      - { alertname: CordboardNoDesks, eval_time: 2m }
      - { alertname: CordboardGatewayDown, eval_time: 2m }
  # After 5 minutes, gateway g1 crashes and g2 is scaled away, which removes its target.
  - interval: 15s
    input_series:
      - { series: 'cordboard_gateway_build_info{id="g1",instance="a"}', values: '1+0x20 stale' }
      - { series: 'up{instance="a"}', values: '1+0x20 0+0x220' }
      - { series: 'cordboard_gateway_build_info{id="g2",instance="b"}', values: '1+0x20 stale' }
      - { series: 'up{instance="b"}', values: '1+0x20 stale' }
      - { series: 'cordboard_gateway_build_info{id="g3",instance="c"}', values: '1+0x240' }
      - { series: 'up{instance="c"}', values: '1+0x240' }
    alert_rule_test:
      - alertname: CordboardGatewayDown
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { severity: warning, instance: a }, exp_annotations: { summary: "Prometheus cannot scrape gateway a: the gateway is down or unreachable", runbook_url: "docs/alerts.md#cordboardgatewaydown" } }
      - alertname: CordboardGatewayDown
        eval_time: 59m
        exp_alerts:
          - { exp_labels: { severity: warning, instance: a }, exp_annotations: { summary: "Prometheus cannot scrape gateway a: the gateway is down or unreachable", runbook_url: "docs/alerts.md#cordboardgatewaydown" } }
      - { alertname: CordboardNoGateways, eval_time: 7m }
  # After 5 minutes, one cluster loses a node and its leader for good. The other removes a node on purpose.
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_members{cordboard_cluster="east",instance="a"}', values: '2+0x240' }
      - { series: 'cordboard_node_build_info{cordboard_cluster="east",id="n1",instance="a"}', values: '1+0x240' }
      - { series: 'cordboard_node_build_info{cordboard_cluster="east",id="n2",instance="b"}', values: '1+0x20 stale' }
      - { series: 'cordboard_node_shard_leads{cordboard_cluster="east",shard="1",instance="a"}', values: '0+0x240' }
      - { series: 'cordboard_node_shard_leads{cordboard_cluster="east",shard="1",instance="b"}', values: '1+0x20 stale' }
      - { series: 'cordboard_node_members{cordboard_cluster="west",instance="c"}', values: '2+0x20 1+0x220' }
      - { series: 'cordboard_node_build_info{cordboard_cluster="west",id="n2",instance="c"}', values: '1+0x240' }
      - { series: 'cordboard_node_build_info{cordboard_cluster="west",id="n1",instance="d"}', values: '1+0x20 stale' }
      - { series: 'cordboard_node_shard_leads{cordboard_cluster="west",shard="1",instance="c"}', values: '1+0x240' }
    alert_rule_test:
      - alertname: CordboardNodeGone
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: east }, exp_annotations: { summary: "Prometheus cannot reach 1 of the cluster's nodes: another failure can cause a loss of quorum", runbook_url: "docs/alerts.md#cordboardnodegone" } }
      - alertname: CordboardNodeGone
        eval_time: 59m
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: east }, exp_annotations: { summary: "Prometheus cannot reach 1 of the cluster's nodes: another failure can cause a loss of quorum", runbook_url: "docs/alerts.md#cordboardnodegone" } }
      - alertname: CordboardShardWithoutLeader
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { severity: critical, cordboard_cluster: east, shard: "1" }, exp_annotations: { summary: "Shard 1 has no Raft leader: tenants on this shard cannot receive new calls", runbook_url: "docs/alerts.md#cordboardshardwithoutleader" } }
  # Two tenants each have a queue named support, and only that of acme is overloaded. The queue night has too few calls for
  # its service level to count.
  - interval: 1m
    input_series:
      - { series: 'cordboard_node_tenant_info{tenant="1",tenant_name="main",instance="a"}', values: '1+0x60' }
      - { series: 'cordboard_node_tenant_info{tenant="65536",tenant_name="acme",instance="a"}', values: '1+0x60' }
      - { series: 'cordboard_node_tenant_info{tenant="65536",tenant_name="acme",instance="b"}', values: '1+0x60' }
      - { series: 'cordboard_node_queue_longest_wait_seconds{tenant="1",queue="support",instance="a"}', values: '20+0x60' }
      - { series: 'cordboard_node_queue_longest_wait_seconds{tenant="65536",queue="support",instance="a"}', values: '0+60x60' }
      - { series: 'cordboard_node_queue_longest_wait_seconds{tenant="65536",queue="support",instance="b"}', values: '0+60x60' }
      - { series: 'cordboard_node_queue_service_level_ratio{tenant="1",queue="support",instance="a"}', values: '1+0x44 0 1+0x14' }
      - { series: 'cordboard_node_queue_answered_calls_total{tenant="1",queue="support",instance="a"}', values: '0+2x60' }
      - { series: 'cordboard_node_queue_abandoned_calls_total{tenant="1",queue="support",instance="a"}', values: '0+0x60' }
      - { series: 'cordboard_node_queue_service_level_ratio{tenant="65536",queue="support",instance="a"}', values: '0.5+0x44 stale 0.5+0x14' }
      - { series: 'cordboard_node_queue_answered_calls_total{tenant="65536",queue="support",instance="a"}', values: '0+1x60' }
      - { series: 'cordboard_node_queue_abandoned_calls_total{tenant="65536",queue="support",instance="a"}', values: '0+1x60' }
      - { series: 'cordboard_node_queue_service_level_ratio{tenant="1",queue="night",instance="a"}', values: '0+0x60' }
      - { series: 'cordboard_node_queue_answered_calls_total{tenant="1",queue="night",instance="a"}', values: '0+0x30 1+0x30' }
      - { series: 'cordboard_node_queue_abandoned_calls_total{tenant="1",queue="night",instance="a"}', values: '0+0x60' }
    alert_rule_test:
      - { alertname: CordboardQueueWaitLong, eval_time: 5m }
      - alertname: CordboardQueueWaitLong
        eval_time: 10m
        exp_alerts:
          - { exp_labels: { severity: warning, tenant: "65536", tenant_name: acme, queue: support }, exp_annotations: { summary: "A caller has waited 10m 0s in queue support of tenant acme", runbook_url: "docs/alerts.md#cordboardqueuewaitlong" } }
      - alertname: CordboardServiceLevelLow
        eval_time: 46m
        exp_alerts:
          - { exp_labels: { severity: warning, tenant: "65536", tenant_name: acme, queue: support }, exp_annotations: { summary: "The service level of queue support of tenant acme is 50%", runbook_url: "docs/alerts.md#cordboardservicelevellow" } }
  # The history database of the cluster "down" fails after 10 minutes, and the buffer then fills by 2% a minute. The cluster
  # "slow" falls behind and has other problems, and the cluster "none" has no database.
  - interval: 1m
    input_series:
      - { series: 'cordboard_node_history_database_configured{cordboard_cluster="down",instance="a"}', values: '1+0x70' }
      - { series: 'cordboard_node_history_database_up{cordboard_cluster="down",instance="a"}', values: '1+0x9 0+0x60' }
      - { series: 'cordboard_node_history_lag_seconds{cordboard_cluster="down",instance="a"}', values: '0+0x9 0+60x60' }
      - { series: 'cordboard_node_history_buffer_ratio{cordboard_cluster="down",instance="a"}', values: '0+0x9 0+0.02x49 1+0x10' }
      - { series: 'cordboard_node_history_buffer_left_seconds{cordboard_cluster="down",instance="a"}', values: '30000+0x9 3000-60x49 0+0x10' }
      - { series: 'cordboard_node_history_buffer_left_seconds{cordboard_cluster="none",instance="c"}', values: '0+0x70' }
      - { series: 'cordboard_node_history_database_configured{cordboard_cluster="slow",instance="b"}', values: '1+0x70' }
      - { series: 'cordboard_node_history_database_up{cordboard_cluster="slow",instance="b"}', values: '1+0x70' }
      - { series: 'cordboard_node_history_lag_seconds{cordboard_cluster="slow",instance="b"}', values: '0+0x9 120+0x60' }
      - { series: 'cordboard_node_history_gaps_total{cordboard_cluster="slow",instance="b"}', values: '0+0x2 1+0x67' }
      - { series: 'cordboard_node_history_recent_rewinds{cordboard_cluster="slow",instance="b"}', values: '0+0x9 2+0x9 0+0x50' }
      - { series: 'cordboard_node_history_suspended_tenants{cordboard_cluster="slow",instance="b"}', values: '0+0x9 1+0x9 0+0x50' }
      - { series: 'cordboard_node_history_refused_workers{cordboard_cluster="slow",instance="b"}', values: '0+0x9 1+0x60' }
      - { series: 'cordboard_node_history_retention_failures_total{cordboard_cluster="slow",instance="b"}', values: '0+1x70' }
      - { series: 'cordboard_node_history_database_configured{cordboard_cluster="none",instance="c"}', values: '0+0x70' }
      - { series: 'cordboard_node_history_database_up{cordboard_cluster="none",instance="c"}', values: '0+0x70' }
    alert_rule_test:
      - { alertname: CordboardHistoryDatabaseDown, eval_time: 9m }
      - alertname: CordboardHistoryDatabaseDown
        eval_time: 12m
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: down }, exp_annotations: { summary: "Records cannot be written to the history database: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardhistorydatabasedown" } }
      - { alertname: CordboardHistoryLag, eval_time: 14m }
      - alertname: CordboardHistoryLag
        eval_time: 20m
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: slow }, exp_annotations: { summary: "The history database is 2m 0s behind", runbook_url: "docs/alerts.md#cordboardhistorylag" } }
      - { alertname: CordboardHistoryBufferFilling, eval_time: 22m }
      - alertname: CordboardHistoryBufferFilling
        eval_time: 25m
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: down }, exp_annotations: { summary: "The records that wait for the history database fill 30% of the nodes' buffer", runbook_url: "docs/alerts.md#cordboardhistorybufferfilling" } }
      - alertname: CordboardHistoryBufferFilling
        eval_time: 40m
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: down }, exp_annotations: { summary: "The records that wait for the history database fill 60% of the nodes' buffer", runbook_url: "docs/alerts.md#cordboardhistorybufferfilling" } }
          - { exp_labels: { severity: critical, cordboard_cluster: down }, exp_annotations: { summary: "The records that wait for the history database fill 60% of the nodes' buffer", runbook_url: "docs/alerts.md#cordboardhistorybufferfilling" } }
      - { alertname: CordboardHistoryBufferShort, eval_time: 24m }
      - alertname: CordboardHistoryBufferShort
        eval_time: 30m
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: down }, exp_annotations: { summary: "The nodes can buffer records for the history database for only 30m 0s", runbook_url: "docs/alerts.md#cordboardhistorybuffershort" } }
      - alertname: CordboardDatabaseRewound
        eval_time: 11m
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: slow }, exp_annotations: { summary: "The history database has gone back in time: run cordctl status to see what was lost and recovered", runbook_url: "docs/alerts.md#cordboarddatabaserewound" } }
      - { alertname: CordboardDatabaseRewound, eval_time: 21m }
      - alertname: CordboardDatabaseSuspended
        eval_time: 11m
        exp_alerts:
          - { exp_labels: { severity: critical, cordboard_cluster: slow }, exp_annotations: { summary: "Campaigns, SMS and retention are suspended until an admin runs cordctl database resume", runbook_url: "docs/alerts.md#cordboarddatabasesuspended" } }
      - { alertname: CordboardDatabaseSuspended, eval_time: 21m }
      - { alertname: CordboardHistoryRecordsDropped, eval_time: 2m }
      - alertname: CordboardHistoryRecordsDropped
        eval_time: 5m
        exp_alerts:
          - { exp_labels: { severity: critical, cordboard_cluster: slow }, exp_annotations: { summary: "Records were lost before they reached the history database", runbook_url: "docs/alerts.md#cordboardhistoryrecordsdropped" } }
      - alertname: CordboardHistoryRecordsDropped
        eval_time: 68m
        exp_alerts:
          - { exp_labels: { severity: critical, cordboard_cluster: down }, exp_annotations: { summary: "Records were lost before they reached the history database", runbook_url: "docs/alerts.md#cordboardhistoryrecordsdropped" } }
      - { alertname: CordboardHistoryWorkerRefused, eval_time: 14m }
      - alertname: CordboardHistoryWorkerRefused
        eval_time: 16m
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: slow }, exp_annotations: { summary: "A worker has another --database than the cluster, so it is not used for history", runbook_url: "docs/alerts.md#cordboardhistoryworkerrefused" } }
      - { alertname: CordboardHistoryRetentionFailing, eval_time: 50m }
      - alertname: CordboardHistoryRetentionFailing
        eval_time: 65m
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: slow }, exp_annotations: { summary: "Expired rows cannot be deleted from the history database", runbook_url: "docs/alerts.md#cordboardhistoryretentionfailing" } }
  # The recording store fails after ten minutes, and the spool of gateway g is full ten minutes later. Gateway h has no store.
  - interval: 1m
    input_series:
      - { series: 'cordboard_gateway_recording_spool_bytes{instance="g"}', values: '0+0x9 0+100x10 1000+0x60' }
      - { series: 'cordboard_gateway_recording_spool_limit_bytes{instance="g"}', values: '1000+0x80' }
      - { series: 'cordboard_gateway_recording_dropped_seconds_total{instance="g",cause="spool_full"}', values: '0+0x20 60+60x59' }
      - { series: 'cordboard_gateway_recording_dropped_seconds_total{instance="g",cause="no_key"}', values: '0+0x80' }
      - { series: 'cordboard_gateway_recording_spool_bytes{instance="h"}', values: '0+0x80' }
      - { series: 'cordboard_gateway_recording_spool_limit_bytes{instance="h"}', values: '0+0x80' }
      - { series: 'cordboard_gateway_recordings_without_store_total{instance="h"}', values: '0+0x9 1+1x70' }
      - { series: 'cordboard_worker_recording_damaged_objects_total{instance="w"}', values: '0+0x29 1+0x50' }
      - { series: 'cordboard_node_recording_spools_abandoned_total{instance="a"}', values: '0+0x9 1+0x70' }
      - { series: 'cordboard_node_recording_delay_seconds{instance="a"}', values: '4+0x9 0+60x70' }
      - { series: 'cordboard_node_transcript_delay_seconds{instance="a"}', values: '4+0x9 0+60x70' }
      - { series: 'cordboard_node_recording_keys_unavailable{instance="a"}', values: '0+0x9 1+0x70' }
      - { series: 'cordboard_node_recording_failures_total{instance="a",operation="expire"}', values: '0+0x9 1+1x70' }
      - { series: 'cordboard_node_recording_failures_total{instance="a",operation="process"}', values: '0+1x80' }
    alert_rule_test:
      - { alertname: CordboardRecordingSpoolFilling, eval_time: 12m }
      - alertname: CordboardRecordingSpoolFilling
        eval_time: 15m
        exp_alerts:
          - { exp_labels: { severity: warning, instance: g }, exp_annotations: { summary: "The recording spool of gateway g is 50% full: check the recording store", runbook_url: "docs/alerts.md#cordboardrecordingspoolfilling" } }
      - { alertname: CordboardRecordingSpoolAbandoned, eval_time: 9m }
      - alertname: CordboardRecordingSpoolAbandoned
        eval_time: 11m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "A gateway has stopped with recorded audio that is not in the recording store", runbook_url: "docs/alerts.md#cordboardrecordingspoolabandoned" } }
      - { alertname: CordboardRecordingAudioDropped, eval_time: 20m }
      - alertname: CordboardRecordingAudioDropped
        eval_time: 22m
        exp_alerts:
          - { exp_labels: { severity: critical, instance: g, cause: spool_full }, exp_annotations: { summary: "Gateway g has dropped audio of call recordings (spool_full)", runbook_url: "docs/alerts.md#cordboardrecordingaudiodropped" } }
      - { alertname: CordboardRecordingStoreMissing, eval_time: 9m }
      - alertname: CordboardRecordingStoreMissing
        eval_time: 11m
        exp_alerts:
          - { exp_labels: { severity: critical, instance: h }, exp_annotations: { summary: "Gateway h cannot record calls, because it has no --recording-store", runbook_url: "docs/alerts.md#cordboardrecordingstoremissing" } }
      - { alertname: CordboardRecordingBacklog, eval_time: 19m }
      - alertname: CordboardRecordingBacklog
        eval_time: 22m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "Call recordings have waited for a worker for more than ten minutes", runbook_url: "docs/alerts.md#cordboardrecordingbacklog" } }
      - { alertname: CordboardTranscriptBacklog, eval_time: 39m }
      - alertname: CordboardTranscriptBacklog
        eval_time: 42m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "Recordings or voicemails have waited for their transcripts for more than 30 minutes", runbook_url: "docs/alerts.md#cordboardtranscriptbacklog" } }
      - { alertname: CordboardRecordingKeyMissing, eval_time: 9m }
      - alertname: CordboardRecordingKeyMissing
        eval_time: 12m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "Recording keys are unavailable, so recordings cannot be made or played: check --recording-master-key", runbook_url: "docs/alerts.md#cordboardrecordingkeymissing" } }
      - { alertname: CordboardRecordingMaintenanceFailing, eval_time: 65m }
      - alertname: CordboardRecordingMaintenanceFailing
        eval_time: 75m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "Expired recordings cannot be deleted, or a key rotation cannot finish", runbook_url: "docs/alerts.md#cordboardrecordingmaintenancefailing" } }
      - { alertname: CordboardRecordingDamaged, eval_time: 29m }
      - alertname: CordboardRecordingDamaged
        eval_time: 31m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "A worker has found a damaged or altered object in the recording store", runbook_url: "docs/alerts.md#cordboardrecordingdamaged" } }
  # Gateway g is faulty and has a small spool. Gateway h is healthy.
  - interval: 1m
    input_series:
      - { series: 'cordboard_gateway_faulty{instance="g"}', values: '1+0x20' }
      - { series: 'cordboard_gateway_faulty{instance="h"}', values: '0+0x20' }
      - { series: 'cordboard_gateway_recording_spool_left_seconds{instance="g"}', values: '120+0x20' }
      - { series: 'cordboard_gateway_recording_spool_left_seconds{instance="h"}', values: '1800+0x20' }
    alert_rule_test:
      - alertname: CordboardGatewayFaulty
        eval_time: 2m
        exp_alerts:
          - { exp_labels: { severity: warning, instance: g }, exp_annotations: { summary: "Gateway g has a fault of its own, and leaves new calls to healthier gateways", runbook_url: "docs/alerts.md#cordboardgatewayfaulty" } }
      - { alertname: CordboardRecordingSpoolShort, eval_time: 14m }
      - alertname: CordboardRecordingSpoolShort
        eval_time: 16m
        exp_alerts:
          - { exp_labels: { severity: warning, instance: g }, exp_annotations: { summary: "The recording spool of gateway g has room for only 2m 0s", runbook_url: "docs/alerts.md#cordboardrecordingspoolshort" } }
  # The store fails after 60 seconds. Gateway g records 500 calls and fills its 1,024 MiB in 112 seconds, h records 10, and
  # the spool of i is being emptied.
  - interval: 15s
    input_series:
      - { series: 'cordboard_gateway_recording_spool_bytes{instance="g"}', values: '0+0x3 0+137x7' }
      - { series: 'cordboard_gateway_recording_spool_bytes{instance="h"}', values: '0+0x3 0+3x7' }
      - { series: 'cordboard_gateway_recording_spool_bytes{instance="i"}', values: '1000-50x11' }
      - { series: 'cordboard_gateway_recording_spool_limit_bytes{instance="g"}', values: '1024+0x11' }
      - { series: 'cordboard_gateway_recording_spool_limit_bytes{instance="h"}', values: '1024+0x11' }
      - { series: 'cordboard_gateway_recording_spool_limit_bytes{instance="i"}', values: '1024+0x11' }
      - { series: 'cordboard_node_campaign_paused_automatically{tenant_name="main",campaign="renewals"}', values: '0+0x4 1+0x6' }
    alert_rule_test:
      - { alertname: CordboardRecordingSpoolAlmostFull, eval_time: 1m }
      - alertname: CordboardRecordingSpoolAlmostFull
        eval_time: 2m
        exp_alerts:
          - { exp_labels: { severity: critical, instance: g }, exp_annotations: { summary: "The recording spool of gateway g will be full within ten minutes: repair the recording store", runbook_url: "docs/alerts.md#cordboardrecordingspoolalmostfull" } }
      - { alertname: CordboardCampaignPaused, eval_time: 1m }
      - alertname: CordboardCampaignPaused
        eval_time: 2m
        exp_alerts:
          - { exp_labels: { severity: warning, tenant_name: main, campaign: renewals }, exp_annotations: { summary: "Campaign renewals of tenant main was paused automatically: run cordctl campaign get for the reason", runbook_url: "docs/alerts.md#cordboardcampaignpaused" } }
  # Begin of the part that is generated from cluster/health/src/kinds.rs.
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="database",name="one"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardDatabaseFailing, eval_time: 2m }
      - alertname: CordboardDatabaseFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one }, exp_annotations: { summary: "The database one is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboarddatabasefailing" } }
      - { alertname: CordboardDatabaseFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="recording_store",name="one"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardRecordingStoreFailing, eval_time: 2m }
      - alertname: CordboardRecordingStoreFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: critical, name: one }, exp_annotations: { summary: "The recording store one is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardrecordingstorefailing" } }
      - { alertname: CordboardRecordingStoreFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="master_key",name="one"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardMasterKeyFailing, eval_time: 2m }
      - alertname: CordboardMasterKeyFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one }, exp_annotations: { summary: "The master key one is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardmasterkeyfailing" } }
      - { alertname: CordboardMasterKeyFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="voicemail_store",name="one"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardVoicemailStoreFailing, eval_time: 2m }
      - alertname: CordboardVoicemailStoreFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one }, exp_annotations: { summary: "The voicemail store one is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardvoicemailstorefailing" } }
      - { alertname: CordboardVoicemailStoreFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="speech_to_text",name="one"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardSpeechToTextFailing, eval_time: 2m }
      - alertname: CordboardSpeechToTextFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one }, exp_annotations: { summary: "The speech-to-text engine one is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardspeechtotextfailing" } }
      - { alertname: CordboardSpeechToTextFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="text_to_speech",name="one"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardTextToSpeechFailing, eval_time: 2m }
      - alertname: CordboardTextToSpeechFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one }, exp_annotations: { summary: "The text-to-speech engine one is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardtexttospeechfailing" } }
      - { alertname: CordboardTextToSpeechFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="language_model",name="one"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardLanguageModelFailing, eval_time: 2m }
      - alertname: CordboardLanguageModelFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one }, exp_annotations: { summary: "The language model one is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardlanguagemodelfailing" } }
      - { alertname: CordboardLanguageModelFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="smtp",name="one"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardSmtpFailing, eval_time: 2m }
      - alertname: CordboardSmtpFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one }, exp_annotations: { summary: "The SMTP server one is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardsmtpfailing" } }
      - { alertname: CordboardSmtpFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="trunk",name="one"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardTrunkFailing, eval_time: 2m }
      - alertname: CordboardTrunkFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one }, exp_annotations: { summary: "The trunk one is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardtrunkfailing" } }
      - { alertname: CordboardTrunkFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="sms_provider",name="one",tenant_name="acme"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardSmsProviderFailing, eval_time: 2m }
      - alertname: CordboardSmsProviderFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one, tenant_name: acme }, exp_annotations: { summary: "The SMS provider one of tenant acme is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardsmsproviderfailing" } }
      - { alertname: CordboardSmsProviderFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="inbox_imap",name="one",tenant_name="acme"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardInboxImapFailing, eval_time: 2m }
      - alertname: CordboardInboxImapFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one, tenant_name: acme }, exp_annotations: { summary: "The inbox IMAP server one of tenant acme is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardinboximapfailing" } }
      - { alertname: CordboardInboxImapFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="inbox_smtp",name="one",tenant_name="acme"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardInboxSmtpFailing, eval_time: 2m }
      - alertname: CordboardInboxSmtpFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one, tenant_name: acme }, exp_annotations: { summary: "The inbox SMTP server one of tenant acme is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardinboxsmtpfailing" } }
      - { alertname: CordboardInboxSmtpFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="lookup",name="one",tenant_name="acme"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardLookupFailing, eval_time: 2m }
      - alertname: CordboardLookupFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one, tenant_name: acme }, exp_annotations: { summary: "The lookup server one of tenant acme is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardlookupfailing" } }
      - { alertname: CordboardLookupFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="webhook",name="one",tenant_name="acme"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardWebhookFailing, eval_time: 2m }
      - alertname: CordboardWebhookFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one, tenant_name: acme }, exp_annotations: { summary: "The webhook one of tenant acme is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardwebhookfailing" } }
      - { alertname: CordboardWebhookFailing, eval_time: 6m }
  - interval: 15s
    input_series:
      - { series: 'cordboard_node_dependency_up{kind="identity_provider",name="one",tenant_name="acme"}', values: '1+0x4 0+0x15 1+0x4' }
    alert_rule_test:
      - { alertname: CordboardIdentityProviderFailing, eval_time: 2m }
      - alertname: CordboardIdentityProviderFailing
        eval_time: 3m
        exp_alerts:
          - { exp_labels: { severity: warning, name: one, tenant_name: acme }, exp_annotations: { summary: "The identity provider one of tenant acme is failing: run cordctl status for the reason", runbook_url: "docs/alerts.md#cordboardidentityproviderfailing" } }
      - { alertname: CordboardIdentityProviderFailing, eval_time: 6m }
  # End of the generated part.
  # Every gateway is draining, so no call is taken.
  - interval: 15s
    input_series:
      - { series: 'cordboard_gateway_calls_rejected_total{cause="unavailable",instance="g"}', values: '0+0x20 1+1x20' }
      - { series: 'cordboard_gateway_calls_offered_total{instance="g"}', values: '0+1x10 10+0x30' }
    alert_rule_test:
      - { alertname: CordboardCallsRefused, eval_time: 5m }
      - alertname: CordboardCallsRefused
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "Gateways are turning new calls away: run cordctl call list --refused for the reason", runbook_url: "docs/alerts.md#cordboardcallsrefused" } }
  # Processes that run but cannot work. One ready gateway is enough, and other programs are ignored.
  - interval: 15s
    input_series:
      - { series: 'cordboard_gateway_ready{instance="g"}', values: '0+0x40' }
      - { series: 'cordboard_gateway_ready{instance="h"}', values: '1+0x20 0+0x20' }
      - { series: 'cordboard_node_build_info{id="n1",instance="n"}', values: '1+0x40' }
      - { series: 'cordboard_node_peer_connection_failures_total{instance="n"}', values: '0+0x8 9+0x11 20+20x20' }
      - { series: 'process_open_fds{instance="n"}', values: '50+0x20 100+0x20' }
      - { series: 'process_max_fds{instance="n"}', values: '100+0x40' }
      - { series: 'process_open_fds{instance="other"}', values: '100+0x40' }
      - { series: 'process_max_fds{instance="other"}', values: '100+0x40' }
      - { series: 'cordboard_desk_pages{instance="d"}', values: '100+0x40' }
      - { series: 'cordboard_desk_tabs_waiting{instance="d"}', values: '3+0x20 100+0x20' }
    alert_rule_test:
      - { alertname: CordboardNoGatewayReady, eval_time: 5m }
      - alertname: CordboardNoGatewayReady
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "No gateway is ready for new calls: read the reason at their /ready endpoints", runbook_url: "docs/alerts.md#cordboardnogatewayready" } }
      - { alertname: CordboardPeerUnreachable, eval_time: 3m15s }
      - alertname: CordboardPeerUnreachable
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { instance: n, severity: warning }, exp_annotations: { summary: "Node n cannot connect to another node that is running: check its log", runbook_url: "docs/alerts.md#cordboardpeerunreachable" } }
      - { alertname: CordboardFileDescriptorsLow, eval_time: 5m }
      - alertname: CordboardFileDescriptorsLow
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { instance: n, severity: warning }, exp_annotations: { summary: "Process n is running out of file descriptors: raise its limit of open files", runbook_url: "docs/alerts.md#cordboardfiledescriptorslow" } }
      - { alertname: CordboardPagesOld, eval_time: 5m }
      - alertname: CordboardPagesOld
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { instance: d, severity: critical }, exp_annotations: { summary: "Desk d receives no live updates from the nodes: browsers show stale data", runbook_url: "docs/alerts.md#cordboardpagesold" } }
  # A new pod has counted an event before its first scrape.
  - interval: 15s
    input_series:
      - { series: 'process_start_time_seconds{instance="p"}', values: '0+0x260' }
      - { series: 'cordboard_gateway_calls_refused_total{instance="p"}', values: '1+0x260' }
      - { series: 'cordboard_gateway_media_ports_missing_total{instance="p"}', values: '1+0x260' }
      - { series: 'cordboard_gateway_recordings_without_store_total{instance="p"}', values: '1+0x260' }
      - { series: 'cordboard_node_history_gaps_total{instance="p"}', values: '1+0x260' }
      - { series: 'cordboard_node_recording_spools_abandoned_total{instance="p"}', values: '1+0x260' }
      - { series: 'cordboard_worker_recording_damaged_objects_total{instance="p"}', values: '1+0x260' }
    alert_rule_test:
      - { alertname: CordboardCallsRefused, eval_time: 6m }
      - alertname: CordboardCallsRefused
        eval_time: 1m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "Gateways are turning new calls away: run cordctl call list --refused for the reason", runbook_url: "docs/alerts.md#cordboardcallsrefused" } }
      - { alertname: CordboardPortsMissing, eval_time: 6m }
      - alertname: CordboardPortsMissing
        eval_time: 1m
        exp_alerts:
          - { exp_labels: { instance: p, severity: critical }, exp_annotations: { summary: "Gateway p has run out of RTP ports and is dropping calls: widen its RTP port range", runbook_url: "docs/alerts.md#cordboardportsmissing" } }
      - { alertname: CordboardRecordingStoreMissing, eval_time: 11m }
      - alertname: CordboardRecordingStoreMissing
        eval_time: 1m
        exp_alerts:
          - { exp_labels: { instance: p, severity: critical }, exp_annotations: { summary: "Gateway p cannot record calls, because it has no --recording-store", runbook_url: "docs/alerts.md#cordboardrecordingstoremissing" } }
      - { alertname: CordboardHistoryRecordsDropped, eval_time: 61m }
      - alertname: CordboardHistoryRecordsDropped
        eval_time: 1m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "Records were lost before they reached the history database", runbook_url: "docs/alerts.md#cordboardhistoryrecordsdropped" } }
      - { alertname: CordboardRecordingSpoolAbandoned, eval_time: 61m }
      - alertname: CordboardRecordingSpoolAbandoned
        eval_time: 1m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "A gateway has stopped with recorded audio that is not in the recording store", runbook_url: "docs/alerts.md#cordboardrecordingspoolabandoned" } }
      - { alertname: CordboardRecordingDamaged, eval_time: 61m }
      - alertname: CordboardRecordingDamaged
        eval_time: 1m
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: { summary: "A worker has found a damaged or altered object in the recording store", runbook_url: "docs/alerts.md#cordboardrecordingdamaged" } }
  # SCIM may not deactivate a user. All nodes report that, until an admin decides.
  - interval: 1m
    input_series:
      - { series: 'cordboard_node_scim_refused_users{instance="a"}', values: '0+0x4 1+0x9 0+0x9' }
      - { series: 'cordboard_node_scim_refused_users{instance="b"}', values: '0+0x4 1+0x9 0+0x9' }
    alert_rule_test:
      - { alertname: CordboardScimRefused, eval_time: 3m }
      - alertname: CordboardScimRefused
        eval_time: 7m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "The identity provider was not allowed to change a user, who may have left: run cordctl agent access", runbook_url: "docs/alerts.md#cordboardscimrefused" } }
      - { alertname: CordboardScimRefused, eval_time: 20m }
  # Data is lost, audio waits in quarantine, and the journal and the directory fill up.
  - interval: 1m
    input_series:
      - { series: 'cordboard_node_data_losses{instance="a"}', values: '0+0x20 1+0x20' }
      - { series: 'cordboard_node_quarantined_recordings{instance="a"}', values: '0+0x20 20+0x20' }
      - { series: 'cordboard_node_journal_forecast_seconds{instance="a"}', values: '3110400+0x20 432000+0x20' }
      - { series: 'cordboard_node_directory_size_bytes{instance="a"}', values: '1000000+0x20 314572800+0x20' }
    alert_rule_test:
      - { alertname: CordboardDataLost, eval_time: 20m }
      - alertname: CordboardDataLost
        eval_time: 40m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "Data was lost: run cordctl status to see what and from when", runbook_url: "docs/alerts.md#cordboarddatalost" } }
      - { alertname: CordboardRecordingsQuarantined, eval_time: 20m }
      - alertname: CordboardRecordingsQuarantined
        eval_time: 40m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "20 recordings without a call record wait for an admin", runbook_url: "docs/alerts.md#cordboardrecordingsquarantined" } }
      - { alertname: CordboardJournalShort, eval_time: 20m }
      - alertname: CordboardJournalShort
        eval_time: 40m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "At the current rate, the journal covers database backups of only the last 5d 0h 0m 0s", runbook_url: "docs/alerts.md#cordboardjournalshort" } }
      - { alertname: CordboardDirectoryLarge, eval_time: 20m }
      - alertname: CordboardDirectoryLarge
        eval_time: 40m
        exp_alerts:
          - { exp_labels: { severity: warning }, exp_annotations: { summary: "The directory has grown to 300MiB", runbook_url: "docs/alerts.md#cordboarddirectorylarge" } }
  - interval: 1m
    input_series:
      - { series: 'cordboard_node_sms_spooled{tenant_name="main",instance="a"}', values: '0+600x30' }
      - { series: 'cordboard_node_sms_spooled{tenant_name="acme",instance="a"}', values: '0+0x30' }
    alert_rule_test:
      - { alertname: CordboardSmsWaiting, eval_time: 5m }
      - alertname: CordboardSmsWaiting
        eval_time: 20m
        exp_alerts:
          - { exp_labels: { tenant_name: main, severity: warning }, exp_annotations: { summary: "Inbound SMS of tenant main wait in the spool, which has room for 2h 26m 40s", runbook_url: "docs/alerts.md#cordboardsmswaiting" } }

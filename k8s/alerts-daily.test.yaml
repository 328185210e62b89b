# Unit tests for the alerting rules that take a day to fire. Evaluating a day every 15 seconds would take a minute of CPU.
rule_files: [alerts.yaml]
evaluation_interval: 30m
tests:
  # Certificates expire after 20 days, after 10 days and after a day. One cluster's backups have stopped, one has none,
  # and one takes them every night, although a restarting node briefly reports none.
  - interval: 30m
    input_series:
      - { series: 'cordboard_certificate_expiry_timestamp_seconds{certificate="cluster_ca",instance="a"}', values: '1728000+0x2' }
      - { series: 'cordboard_certificate_expiry_timestamp_seconds{certificate="cluster",instance="a"}', values: '864000+0x2' }
      - { series: 'cordboard_certificate_expiry_timestamp_seconds{certificate="sip",instance="g"}', values: '86400+0x2' }
      - { series: 'cordboard_node_last_backup_timestamp_seconds{cordboard_cluster="stopped",instance="a"}', values: '3600+0x56' }
      - { series: 'cordboard_node_last_backup_timestamp_seconds{cordboard_cluster="never",instance="b"}', values: '0+0x56' }
      - { series: 'cordboard_node_last_backup_timestamp_seconds{cordboard_cluster="nightly",instance="c"}', values: '3600+0x50 90000+0x6' }
      - { series: 'cordboard_node_last_backup_timestamp_seconds{cordboard_cluster="nightly",instance="d"}', values: '3600+0x50 0+0x6' }
    alert_rule_test:
      - alertname: CordboardCertificateExpiring
        eval_time: 30m
        exp_alerts:
          - { exp_labels: { severity: warning, certificate: cluster, instance: a }, exp_annotations: { summary: "The cluster certificate of a expires within 14 days: renew it", runbook_url: "docs/alerts.md#cordboardcertificateexpiring" } }
          - { exp_labels: { severity: warning, certificate: sip, instance: g }, exp_annotations: { summary: "The sip certificate of g expires within 14 days: renew it", runbook_url: "docs/alerts.md#cordboardcertificateexpiring" } }
          - { exp_labels: { severity: critical, certificate: sip, instance: g }, exp_annotations: { summary: "The sip certificate of g expires within 2 days or has expired: renew it", runbook_url: "docs/alerts.md#cordboardcertificateexpiring" } }
      - { alertname: CordboardBackupOld, eval_time: 26h }
      - alertname: CordboardBackupOld
        eval_time: 28h
        exp_alerts:
          - { exp_labels: { severity: warning, cordboard_cluster: stopped }, exp_annotations: { summary: "The latest backup is 1d 3h 0m 0s old", runbook_url: "docs/alerts.md#cordboardbackupold" } }
      - { alertname: CordboardBackupMissing, eval_time: 25h }
      - alertname: CordboardBackupMissing
        eval_time: 28h
        exp_alerts:
          - { exp_labels: { severity: info, cordboard_cluster: never }, exp_annotations: { summary: "The cluster has no recorded backup: run cordctl backup save", runbook_url: "docs/alerts.md#cordboardbackupmissing" } }

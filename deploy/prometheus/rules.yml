# SPDX-License-Identifier: Apache-2.0
# What to look at (records), and what to be woken for (alerts). docs/operating/metrics.md says what the numbers mean.
# If one Prometheus scrapes a primary and a secondary site, give each site's targets their own label coffer_site.
groups:
  - name: coffer
    rules:
      - record: coffer:requests:rate1m
        expr: sum by (code) (rate(coffer_http_responses_total[1m]))
      - record: coffer:request_seconds:p99
        expr: histogram_quantile(0.99, sum by (le) (rate(coffer_http_request_seconds_bucket[1m])))
      - record: coffer:commit_seconds:p50
        expr: histogram_quantile(0.5, sum by (le) (rate(coffer_commit_seconds_bucket[1m])))
      - record: coffer:commit_seconds:p99
        expr: histogram_quantile(0.99, sum by (le) (rate(coffer_commit_seconds_bucket[1m])))
      - record: coffer:writes_per_entry
        expr: sum(rate(coffer_commit_writes_total[1m])) / sum(rate(coffer_commit_entries_total[1m]))
      - record: coffer:target_throttled:ratio5m
        expr: rate(coffer_target_throttled_total[5m]) / rate(coffer_target_calls_total[5m])

      - alert: CofferNobodyActive
        expr: >
          (sum by (coffer_site) (vault_core_active) or 0 * count by (coffer_site) (up{job="coffer"}) or on () vector(0)) < 1
          unless on (coffer_site) vault_core_replication_dr_secondary == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: No node is active; nothing is answered and nothing is revoked.
      - alert: CofferNodeDown
        expr: up{job="coffer"} == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
      - alert: CofferNodeSealed
        expr: vault_core_unsealed == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is sealed and cannot take over."
      - alert: CofferOneNodeFromStandstill
        expr: count by (coffer_site) (up{job="coffer"} == 1) <= floor(max by (coffer_site) (vault_raft_peers) / 2) + 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: One more lost node and there is no majority.
      - alert: CofferFollowerLags
        expr: vault_raft_storage_follower_applied_index_delta > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer_id }} is {{ $value }} entries behind."
      - alert: CofferDiskSlow
        expr: max by (coffer_site, node_id) (coffer_raft_disk_slow) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.node_id }} is far slower than those of the other nodes, or hangs."
      - alert: CofferDiskFilling
        expr: coffer_findings{kind="disk_filling"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A disk of {{ $labels.instance }} is filling up: see coffer status."
      - alert: CofferClockSkewed
        expr: coffer_findings{kind="clock_skewed"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the cluster's time: see coffer status."
      - alert: CofferCertificateExpiring
        expr: coffer_findings{kind="certificate_expiring"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A TLS certificate of {{ $labels.instance }} needs renewal: see coffer status."
      - alert: CofferSnapshotsFailing
        expr: coffer_findings{kind="snapshot_failing"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Scheduled snapshots fail on {{ $labels.instance }}: see coffer status."
      - alert: CofferAuditDeviceFailing
        expr: coffer_findings{kind="audit_failing"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "An audit device of {{ $labels.instance }} fails: see coffer audit list."
      - alert: CofferAuditEntriesLost
        expr: increase(coffer_audit_device_failures_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "An audit device of {{ $labels.instance }} has missed entries. Another device may have them."
      - alert: CofferAuditStanzaUnapplied
        expr: coffer_findings{kind="audit_stanza_unapplied"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The audit devices differ from the configuration of {{ $labels.instance }}: see coffer status."
      - alert: CofferLibraryMissing
        expr: coffer_findings{kind="library_missing"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks a library that a mount needs: see coffer status."
      - alert: CofferExternalKeyFailing
        expr: coffer_findings{kind="external_key_failing"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot sign with a key in an HSM or KMS: see coffer status."
      - alert: CofferCredentialNotRevoked
        expr: coffer_findings{kind="revocation_failing"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Credentials of {{ $labels.instance }} may still work after their revocation: see coffer status."
      - alert: CofferRecoveryKeysMissing
        expr: coffer_findings{kind="recovery_keys_missing"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The cluster of {{ $labels.instance }} has no recovery keys: see coffer status."
      - alert: CofferRevocationOnHold
        expr: max by (coffer_site) (coffer_findings{kind="quarantine"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A quarantine keeps expired credentials alive, and can hold rotations and backups: see coffer operator raft quarantine."
      # These two only inform: a new or a test cluster has neither, and snapshots may be saved from outside.
      - alert: CofferNoAuditDevice
        expr: max by (coffer_site) (coffer_cluster_findings{kind="no_audit_device"}) > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "No audit device is enabled, so there is no record of who read which secret."
      - alert: CofferNoSnapshotSchedule
        expr: max by (coffer_site) (coffer_cluster_findings{kind="no_snapshot_schedule"}) > 0
        for: 1d
        labels: {severity: info}
        annotations:
          summary: "No snapshots are scheduled. Unless something else saves them, there is no backup."
      # No alert for node_unhealthy: CofferNodeDown, CofferNodeSealed and CofferFollowerLags name the node, even without a leader.
      # No alert for standby_unready: CofferNodeSealed, CofferDiskSlow, CofferStateDamaged and CofferLibraryMissing name the usual causes.
      # No alert for single_node: the number of nodes is a choice, and CofferOneNodeFromStandstill reports it too.
      # No alert for no_failure_tolerance: CofferOneNodeFromStandstill reports a missing node, and CofferNodeSealed a sealed one.
      - alert: CofferStateDamaged
        expr: max by (coffer_site, node_id) (coffer_raft_state_damaged) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The state of {{ $labels.node_id }} is damaged, and has not been repaired yet."
      - alert: CofferStateRepaired
        expr: increase(coffer_raft_state_repairs_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has replaced a damaged state. Check its disk and memory."
      - alert: CofferSealUnavailable
        expr: coffer_seal_healthy == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The seal {{ $labels.seal }} could not unseal {{ $labels.instance }} after a restart."
      - alert: CofferRevocationOverdue
        expr: coffer_revocation_overdue_seconds > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A credential should have been revoked {{ $value | humanizeDuration }} ago."
      - alert: CofferRevocationsFallBehind
        expr: min_over_time(coffer_revocation_waiting[5m]) > 100 or min_over_time(coffer_revocation_cleanups_waiting[30m]) > 100
        labels: {severity: warning}
        annotations:
          summary: Leases end faster than they are revoked and cleaned up; coffer_target_waiting shows at which target.
      - alert: CofferTargetOverloaded
        expr: rate(coffer_target_refused_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.target }} cannot create credentials as fast as clients ask for them."
      - alert: CofferCommitsSlow
        expr: coffer:commit_seconds:p99 > 0.5
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Writes take {{ $value | humanizeDuration }}; look at the disks."
      - alert: CofferErrors
        expr: sum(rate(coffer_http_responses_total{code=~"5.."}[1m])) / sum(rate(coffer_http_responses_total[1m])) > 0.05
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of all answers are errors of the server."
      - alert: CofferFilesRunOut
        expr: process_open_fds{job="coffer"} > 0.8 * process_max_fds
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used most of its file descriptors."

  # A new leader scans for these dates. Until it has finished, the last line of an expression keeps its alert as it was.
  - name: coffer-expiry
    rules:
      # Only credentials that were issued for more than a week have a date, so none of them alerts when it is new.
      - alert: CofferCredentialExpiring
        expr: >
          min by (coffer_site, kind, namespace, exported_namespace, mount)
          (coffer_earliest_expiry_timestamp_seconds{kind=~"certificate|ssh_host_certificate|token|secret_id"}) < time() + 7 * 86400
          or max by (coffer_site, kind, namespace, exported_namespace, mount)
          (ALERTS{alertname="CofferCredentialExpiring"}) unless on (coffer_site) coffer_expiry_scan_complete == 1
        labels: {severity: warning}
        annotations:
          summary: "A {{ $labels.kind }} of {{ $labels.mount }} expires within a week, or has just expired: see coffer expiring."
      # The other kinds live for hours or for decades, so they alert as findings: with a fifth of their life left, 30 days at most.
      - alert: CofferIssuerExpiring
        expr: max by (coffer_site) (coffer_findings{kind="issuer_expiring"}) > 0
          or max by (coffer_site) (ALERTS{alertname="CofferIssuerExpiring"}) unless on (coffer_site) coffer_expiry_scan_complete == 1
        labels: {severity: warning}
        annotations:
          summary: "A CA stops issuing soon, or has stopped: see coffer expiring."
      - alert: CofferLoginTrustExpiring
        expr: max by (coffer_site) (coffer_findings{kind="login_trust_expiring"}) > 0
          or max by (coffer_site) (ALERTS{alertname="CofferLoginTrustExpiring"}) unless on (coffer_site) coffer_expiry_scan_complete == 1
        labels: {severity: warning}
        annotations:
          summary: "A CA or CRL of cert logins needs renewal: see coffer expiring."
      - alert: CofferPolicyExpiring
        expr: max by (coffer_site) (coffer_findings{kind="policy_expiring"}) > 0
          or max by (coffer_site) (ALERTS{alertname="CofferPolicyExpiring"}) unless on (coffer_site) coffer_expiry_scan_complete == 1
        labels: {severity: warning}
        annotations:
          summary: "A policy expires soon: see coffer expiring."
      - alert: CofferSealTokenExpiring
        expr: coffer_findings{kind="seal_token_expiring"} > 0
        labels: {severity: warning}
        annotations:
          summary: "The token with which {{ $labels.instance }} unseals itself expires: see coffer status."
      - alert: CofferExpiryUnknown
        expr: coffer_findings{kind="expiry_unknown"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot find out what expires: see coffer expiring."

  - name: coffer-sites
    rules:
      - alert: CofferNoPrimary
        expr: count(vault_core_replication_dr_secondary == 1) unless on () (vault_core_active == 1 or coffer_site_connected == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No primary site can be seen from here. If it is lost, promote a secondary."
      - alert: CofferTwoPrimaries
        expr: count(vault_core_replication_dr_primary == 1 and vault_core_active == 1) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Two sites serve as the primary, and their data is diverging."
      - alert: CofferSecondaryLeaderless
        expr: count by (coffer_site) (vault_core_replication_dr_secondary == 1) unless on (coffer_site) coffer_site_connected
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A secondary site has no leader, so it neither follows nor can be promoted."
      - alert: CofferSecondaryDisconnected
        expr: min by (secondary) (coffer_site_connected) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The site {{ $labels.secondary }} is not connected to a primary."
      - alert: CofferSecondaryLags
        expr: max by (secondary) (coffer_site_data_age_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Promoting {{ $labels.secondary }} could lose {{ $value | humanizeDuration }} of writes."
      - alert: CofferPromotionProblems
        expr: max by (secondary) (coffer_site_promotion_problems) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The site {{ $labels.secondary }} is not ready for a promotion: see coffer operator site status."

# Prometheus rules for MemoraDB. docs/operating/monitoring.md says what to do about each alert.
# They expect the servers of one installation, and nothing else, in a job named "memoradb".
groups:
  - name: memoradb-servers
    rules:
      - alert: MemoraDBDown
        expr: up{job="memoradb"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The server does not answer, or refuses Prometheus's token.
      - alert: MemoraDBUnhealthy
        expr: memoradb_healthy == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The server is unhealthy.
      - alert: MemoraDBDiskLow
        expr: >-
          memoradb_disk_free_bytes < 2 * memoradb_disk_reserve_bytes
          or max_over_time(memoradb_disk_low[5m]) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk is nearly full.
      - alert: MemoraDBDiskStalled
        expr: memoradb_log_unsynced_seconds > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Commits wait for a disk that hangs.
      - alert: MemoraDBBackgroundFailing
        expr: memoradb_background_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Checkpoints, merges, index builds, retention or purges keep failing.
      - alert: MemoraDBCertificateExpiring
        expr: memoradb_certificate_remaining_seconds < clamp_max(memoradb_certificate_age_seconds / 4, 14 * 86400)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate is near its end.
      - alert: MemoraDBBackupBehind
        expr: >-
          memoradb_backup_failing == 1
          or memoradb_backup_behind_seconds > 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The continuous backup fails or lags.
      - alert: MemoraDBModelFailing
        expr: memoradb_model_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A model cannot be loaded, or does not answer.
  - name: memoradb-databases
    rules:
      - alert: MemoraDBDatabaseDropped
        expr: increase(memoradb_databases_dropped[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: A database was dropped within the last hour.
      - alert: MemoraDBOpeningFails
        expr: increase(memoradb_database_open_failures[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: A database could not be opened.
      - alert: MemoraDBErasurePending
        expr: memoradb_erasures_pending > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Erased data has not been purged for an hour.
      - alert: MemoraDBQuotaRefusals
        expr: increase(memoradb_quota_refusals[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A quota keeps refusing requests.
  - name: memoradb-fleet
    rules:
      - alert: MemoraDBCacheFailed
        expr: max_over_time(memoradb_cache_failing[5m]) == 1
        labels: {severity: critical}
        annotations:
          summary: The disk of the server's cache has failed.
      - alert: MemoraDBStoreUnavailable
        expr: >-
          max_over_time(memoradb_store_waiting_seconds[1m]) > 15
          or increase(memoradb_store_failures[2m]) > 0
        labels: {severity: critical}
        annotations:
          summary: Requests to the object store hang or fail.
      - alert: MemoraDBStoreSlow
        expr: rate(memoradb_store_time_ms[5m]) / rate(memoradb_store_requests[5m]) > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A request to the object store takes over a second on average.
      - alert: MemoraDBMembersMissing
        expr: >-
          memoradb_fleet_members < on (job) group_left count by (job) (up)
          or memoradb_cluster_reachable < memoradb_cluster_members
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The server does not reach all the others.
      - alert: MemoraDBOwnersContend
        expr: increase(memoradb_databases_fenced[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Servers keep taking databases from each other.
      - alert: MemoraDBForwardingFails
        expr: increase(memoradb_fleet_forward_failures[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: Requests found no owner in time.

# Alerts for kvd, for `rule_files` of Prometheus. They need a scrape job whose name begins with kvd, one
# for each cluster. Watches that end are not failures, and no alert counts them.
groups:
  - name: kvd
    rules:
      - alert: KvdQuorumLost
        expr: sum by (job) (up{job=~"kvd.*"}) <= floor(count by (job) (up{job=~"kvd.*"}) / 2)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Only {{ $value }} members of {{ $labels.job }} are up: writes fail"
          description: >-
            Start the other members. If they are permanently lost, run kvctl recover as docs/incidents.md shows.
      - alert: KvdNoLeader
        expr: etcd_server_has_leader{job=~"kvd.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader: its writes and quorum reads wait"
          description: Check that a majority of the members is running, and that they can reach each other's peer URLs.
      - alert: KvdDiskFull
        expr: kvd_problem{job=~"kvd.*", name="disk-full"} == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full: this member refuses writes"
          description: Free some space. The member continues without a restart.
      - alert: KvdMemoryFull
        expr: kvd_problem{job=~"kvd.*", name="memory-full"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is at its memory limit: the cluster refuses writes that would grow the store"
          description: Delete keys, or raise the limit. The member continues without a restart.
      - alert: KvdDiskStalled
        expr: kvd_problem{job=~"kvd.*", name="disk-stalled"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is stalled: this member does not serve"
          description: Check the disk and what else uses it. The member continues without a restart.
      - alert: KvdDamagedFiles
        expr: kvd_problem{job=~"kvd.*", name="damage"} == 1
        labels: {severity: critical}
        annotations:
          summary: "Files in the data dir of {{ $labels.instance }} are damaged"
          description: >-
            `kvd-dump verify DATA_DIR` names them. A snapshot is replaced automatically. For a log, restart the
            member with --rejoin. Check the disk.
      - alert: KvdQuotaExceeded
        expr: kvd_problem{job=~"kvd.*", name="alarm-nospace"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has the alarm NOSPACE: the v3 API refuses puts"
          description: >-
            Compact the history or delete keys, or raise --quota-backend-bytes. An alarm that the quota
            raised is cleared automatically.
      - alert: KvdCorruptAlarm
        expr: kvd_problem{job=~"kvd.*", name="alarm-corrupt"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has the alarm CORRUPT: the v3 API serves no keys"
          description: Compare the members with `etcdctl endpoint hashkv --cluster`. Then `etcdctl alarm disarm`.
      - alert: KvdMemberDown
        expr: up{job=~"kvd.*"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} does not answer"
          description: Start the member, or replace it as docs/clustering.md describes.
      - alert: KvdProblem
        expr: kvd_problem{job=~"kvd.*", name!~"disk-full|memory-full|memory .*|disk-stalled|damage|no-leader|alarm-.*"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a problem: {{ $labels.name }}"
          description: GET /v2/status of this member shows the problem, its duration, and how to fix it.
      - alert: KvdManyElections
        expr: increase(etcd_server_leader_changes_seen_total{job=~"kvd.*"}[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} changes of leader in 15 minutes"
          description: >-
            Look for a slow disk or network. If neither can be made faster, raise --heartbeat-interval and
            --election-timeout on all members.
      - alert: KvdRequestsFail
        expr: >-
          sum by (job, instance) (rate(etcd_http_failed_total{job=~"kvd.*", code=~"5.."}[5m]))
          / sum by (job, instance) (rate(etcd_http_received_total{job=~"kvd.*"}[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers {{ $value | humanizePercentage }} of the requests with an error"
          description: GET /v2/status and the log of this member say why.
      - alert: KvdCallsFail
        expr: >-
          sum by (job, instance) (rate(grpc_server_handled_total{job=~"kvd.*", grpc_type="unary",
          grpc_code=~"Unknown|DeadlineExceeded|ResourceExhausted|Internal|Unavailable|DataLoss"}[5m]))
          / sum by (job, instance) (rate(grpc_server_handled_total{job=~"kvd.*", grpc_type="unary"}[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails {{ $value | humanizePercentage }} of the v3 calls"
          description: GET /v2/status and the log of this member say why.
      - alert: KvdQuotaNearlyUsed
        expr: >-
          etcd_mvcc_db_total_size_in_bytes{job=~"kvd.*"} / etcd_server_quota_backend_bytes{job=~"kvd.*"} > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "v3 keys and history take {{ $value | humanizePercentage }} of the quota of {{ $labels.instance }}"
          description: >-
            Compact the history, as --auto-compaction-retention does, or raise --quota-backend-bytes.
      - alert: KvdArchiveFails
        expr: increase(kvd_wal_archive_failures_total{job=~"kvd.*"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot archive its log"
          description: kvctl status says why. Check the folder of --wal-archive, and --wal-archive-command.
      - alert: KvdArchiveBehind
        expr: kvd_wal_archive_lag_seconds{job=~"kvd.*"} > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} is {{ $value }} s behind"
          description: Its target is slow, full or gone. A lost disk would lose these writes.
      - alert: KvdHistoryTooShort
        expr: increase(kvd_watch_cleared_total{job=~"kvd.*"}[1h]) > 10
        labels: {severity: info}
        annotations:
          summary: "Watchers of {{ $labels.instance }} reconnect after their events were cleared"
          description: Raise --history-events or --history-bytes. The clients have to read their keys again.

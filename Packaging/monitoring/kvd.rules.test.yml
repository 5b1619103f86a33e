# promtool test rules kvd.rules.test.yml
rule_files: [kvd.rules.yml]
evaluation_interval: 1m
tests:
  - name: one of three members is down
    interval: 1m
    input_series:
      - {series: 'up{job="kvd", instance="m1"}', values: '1x20'}
      - {series: 'up{job="kvd", instance="m2"}', values: '1x20'}
      - {series: 'up{job="kvd", instance="m3"}', values: '1x5 0x15'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvdMemberDown"}', value: 1}

  - name: two of three members are down
    interval: 1m
    input_series:
      - {series: 'up{job="kvd", instance="m1"}', values: '1x20'}
      - {series: 'up{job="kvd", instance="m2"}', values: '0x20'}
      - {series: 'up{job="kvd", instance="m3"}', values: '0x20'}
      - {series: 'up{job="kvd-other", instance="o1"}', values: '1x20'}
      - {series: 'etcd_server_has_leader{job="kvd", instance="m1"}', values: '0x20'}
      - {series: 'kvd_problem{job="kvd", instance="m1", name="no-leader"}', values: '1x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvdMemberDown"}', value: 2}
          - {labels: '{alertname="KvdNoLeader"}', value: 1}
          - {labels: '{alertname="KvdQuorumLost"}', value: 1}

  - name: problems of a member
    interval: 1m
    input_series:
      - {series: 'kvd_problem{job="kvd", instance="m1", name="disk-full"}', values: '_x5 1x15'}
      - {series: 'kvd_problem{job="kvd", instance="m1", name="memory-full"}', values: '_x5 1x15'}
      - {series: 'kvd_problem{job="kvd", instance="m2", name="memory 2e1259d415f2a040"}', values: '_x5 1x15'}
      - {series: 'kvd_problem{job="kvd", instance="m1", name="disk-stalled"}', values: '_x3 1x17'}
      - {series: 'kvd_problem{job="kvd", instance="m1", name="damage"}', values: '_x5 1x15'}
      - {series: 'kvd_problem{job="kvd", instance="m1", name="slow-disk"}', values: '_x5 1x15'}
      - {series: 'kvd_problem{job="kvd", instance="m2", name="lag 91bc3c398fb3c146"}', values: '1x3 stale'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="KvdDiskFull"}', value: 1}
          - {labels: '{alertname="KvdMemoryFull"}', value: 1}
          - {labels: '{alertname="KvdDiskStalled"}', value: 1}
          - {labels: '{alertname="KvdDamagedFiles"}', value: 1}
      - expr: count by (alertname, name) (ALERTS{alertname="KvdProblem", alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="KvdProblem", name="slow-disk"}', value: 1}

  - name: elections, errors, a full archive and late watchers
    interval: 1m
    input_series:
      - {series: 'etcd_server_leader_changes_seen_total{job="kvd", instance="m1"}', values: '1+1x60'}
      - {series: 'etcd_http_received_total{job="kvd", instance="m1", method="PUT"}', values: '0+1000x60'}
      - {series: 'etcd_http_failed_total{job="kvd", instance="m1", method="PUT", code="500"}', values: '0+50x60'}
      - {series: 'kvd_wal_archive_failures_total{job="kvd", instance="m1"}', values: '0x10 1x50'}
      - {series: 'kvd_wal_archive_lag_seconds{job="kvd", instance="m1"}', values: '0x10 60+60x50'}
      - {series: 'kvd_watch_cleared_total{job="kvd", instance="m1"}', values: '0+5x60'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KvdManyElections"}', value: 1}
          - {labels: '{alertname="KvdRequestsFail"}', value: 1}
          - {labels: '{alertname="KvdArchiveFails"}', value: 1}
          - {labels: '{alertname="KvdArchiveBehind"}', value: 1}
          - {labels: '{alertname="KvdHistoryTooShort"}', value: 1}

  - name: watches that end, keys that are not found and refused comparisons are no failures
    interval: 1m
    input_series:
      - {series: 'up{job="kvd", instance="m1"}', values: '1x60'}
      - {series: 'etcd_server_has_leader{job="kvd", instance="m1"}', values: '1x60'}
      - {series: 'etcd_server_leader_changes_seen_total{job="kvd", instance="m1"}', values: '1x60'}
      - {series: 'etcd_http_received_total{job="kvd", instance="m1", method="GET"}', values: '0+100x60'}
      - {series: 'etcd_http_failed_total{job="kvd", instance="m1", method="GET", code="404"}', values: '0+50x60'}
      - {series: 'etcd_http_failed_total{job="kvd", instance="m1", method="PUT", code="412"}', values: '0+50x60'}
      - {series: 'kvd_http_failed_total{job="kvd", instance="m1", route="watch", code="400"}', values: '0+50x60'}
      - {series: 'kvd_watch_ended_total{job="kvd", instance="m1"}', values: '0+100x60'}
      - {series: 'kvd_watch_cut_total{job="kvd", instance="m1"}', values: '0+100x60'}
    promql_expr_test:
      - expr: count(ALERTS) or vector(0)
        eval_time: 50m
        exp_samples:
          - {labels: '{}', value: 0}

  - name: the quota of v3 runs out, and calls fail
    interval: 1m
    input_series:
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="kvd", instance="m1"}', values: '70x10 90x30'}
      - {series: 'etcd_server_quota_backend_bytes{job="kvd", instance="m1"}', values: '100x40'}
      - {series: 'kvd_problem{job="kvd", instance="m1", name="alarm-nospace"}', values: '_x15 1x25'}
      - series: 'grpc_server_handled_total{job="kvd", instance="m1", grpc_type="unary", grpc_code="NotFound"}'
        values: '0+100x40'
      - series: 'grpc_server_handled_total{job="kvd", instance="m1", grpc_type="bidi_stream", grpc_code="Unavailable"}'
        values: '0+100x40'
      - series: 'grpc_server_handled_total{job="kvd", instance="m1", grpc_type="unary", grpc_code="ResourceExhausted"}'
        values: '0x15 0+10x25'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KvdCallsFail"}', value: 1}
          - {labels: '{alertname="KvdQuotaExceeded"}', value: 1}
          - {labels: '{alertname="KvdQuotaNearlyUsed"}', value: 1}

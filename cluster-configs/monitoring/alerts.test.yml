# For `promtool test rules`. Each test has series on both sides of the threshold, and checks that
# the alert is silent a minute before it is due.
rule_files:
  - alerts.yml

tests:
  - name: NodeDown
    interval: 1m
    input_series:
      - series: up{job="ringset",instance="a"}
        values: 0x20
      - series: up{job="ringset",instance="b"}
        values: 1x20
      - series: up{job="other",instance="c"}
        values: 0x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetNodeDown",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetNodeDown",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{job="ringset",instance="a",severity="warning"}' }

  - name: ClusterUnreachable
    interval: 1m
    input_series:
      - series: up{job="ringset",cluster="c",instance="a"}
        values: 0x20
      - series: up{job="ringset",cluster="d",instance="b"}
        values: 0x20
      - series: up{job="ringset",cluster="d",instance="c"}
        values: 1x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetClusterUnreachable",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetClusterUnreachable",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",severity="critical"}' }

  - name: NoLeader
    interval: 1m
    input_series:
      - series: ringset_raft_is_leader{cluster="c",node="n1",group="router/s1"}
        values: 0x20
      - series: ringset_raft_is_leader{cluster="c",node="n1",group="router/s2"}
        values: 0x20
      - series: ringset_raft_is_leader{cluster="c",node="n2",group="router/s2"}
        values: 1x20
      - series: ringset_set_slots{cluster="c",node="n1",group="router/s2"}
        values: 512x20
      - series: ringset_set_slots{cluster="c",node="n1",group="router/s3"}
        values: 512x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetNoLeader",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetNoLeader",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{cluster="c",group="router/s1",severity="critical"}' }
          - { value: 1, labels: '{cluster="c",group="router/s3",severity="critical"}' }

  - name: NoGateway
    interval: 1m
    input_series:
      - series: ringset_set_slots{set="s1"}
        values: 5x9
      - series: ringset_set_slots{set="s2"}
        values: 5x9
      - series: ringset_users_online{set="s2"}
        values: 0x9
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetNoGateway",alertstate="firing"}
        eval_time: 0m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetNoGateway",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { value: 1, labels: '{set="s1",severity="critical"}' }

  - name: ClockDifference
    interval: 1m
    input_series:
      - series: ringset_time_seconds{cluster="c",node="n1"}
        values: -3+60x20
      - series: ringset_time_seconds{cluster="c",node="n2"}
        values: 1+60x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetClockDifference",alertstate="firing"}
        eval_time: 4m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetClockDifference",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { value: 1, labels: '{cluster="c",node="n1",severity="warning"}' }

  - name: RecentDamage
    interval: 1m
    input_series:
      - series: ringset_storage_damaged_files{node="a"}
        values: 0 0 1
      - series: ringset_storage_damaged_files{node="b"}
        values: 1x9
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetRecentDamage",alertstate="firing"}
        eval_time: 1m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetRecentDamage",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { value: 1, labels: '{node="a",severity="warning"}' }

  - name: NodeNotScraped
    interval: 1m
    input_series:
      - series: up{job="ringset",instance="a"}
        values: 1x40
      - series: up{job="ringset",instance="b"}
        values: 0x40
      - series: ringset_monitored_nodes{job="ringset",cluster="c",node="a"}
        values: 2x19 3x20
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetNodeNotScraped",alertstate="firing"}
        eval_time: 34m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetNodeNotScraped",alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { value: 1, labels: '{job="ringset",severity="warning"}' }

  # It stands for all generated rules: two nodes report one finding.
  - name: ReplicaBehind
    interval: 1m
    input_series:
      - series: ringset_health_finding{node="a",code="ReplicaBehind",subject="x"}
        values: 1x9
      - series: ringset_health_finding{node="b",code="ReplicaBehind",subject="x"}
        values: 1x9
    promql_expr_test:
      - expr: ALERTS{alertname="RingsetReplicaBehind",alertstate="firing"}
        eval_time: 4m
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="RingsetReplicaBehind",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { value: 1, labels: '{subject="x",severity="warning"}' }

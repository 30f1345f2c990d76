# For each rule of alerts.yml: a moment at which it is still quiet, and one at which it fires.
# Run: promtool test rules alerts_test.yml
rule_files:
  - alerts.yml
evaluation_interval: 1m

tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="tenure-backup",instance="a"}', values: '0x4'}
      - {series: 'tenure_has_leader{job="orders",instance="b",member="n1"}', values: '1 1 stale'}
      - {series: 'tenure_has_leader{job="orders",instance="c",member="n2"}', values: '1 stale'}
    alert_rule_test:
      - {alertname: TenureClusterDown, eval_time: 0m}
      - alertname: TenureClusterDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: orders}
            exp_annotations:
              summary: "No member of orders answers"
              description: "Nothing is granted, and leases run out. Start the members."
              runbook_url: docs/operate/runbook.md#all-members-are-down

  - interval: 1m
    input_series:
      - {series: 'up{job="orders",instance="b"}', values: '1 0x1500'}
      - {series: 'tenure_has_leader{job="orders",instance="b",member="n1"}', values: '1 stale'}
    alert_rule_test:
      - alertname: TenureClusterDown
        eval_time: 25h
        exp_alerts:
          - exp_labels: {severity: critical, job: orders}
            exp_annotations:
              summary: "No member of orders answers"
              description: "Nothing is granted, and leases run out. Start the members."
              runbook_url: docs/operate/runbook.md#all-members-are-down

  - interval: 1m
    input_series:
      - {series: 'tenure_cluster_info{job="tenure",instance="a",member="n1",cluster_id="x"}', values: '1x9 stale'}
      - {series: 'tenure_cluster_info{job="tenure",instance="a",member="n1",cluster_id="y"}', values: '_x100 1x70'}
    alert_rule_test:
      - {alertname: TenureDataLost, eval_time: 9m}
      - alertname: TenureDataLost
        eval_time: 101m
        exp_alerts:
          - exp_labels: {severity: critical, job: tenure, cluster_id: y}
            exp_annotations:
              summary: "tenure is a new cluster, so finished operations may run again"
              description: "Unless you have recovered or restored it, all members have lost their data."
              runbook_url: docs/operate/runbook.md#all-data-is-lost
      - {alertname: TenureDataLost, eval_time: 165m}

  - interval: 1m
    input_series:
      - {series: 'tenure_state_mismatches{job="tenure",instance="a",member="n1"}', values: '0 0 1 0x5'}
      - {series: 'tenure_state_mismatches{job="tenure",instance="c",member="n3"}', values: '0 0 2 0x5'}
    alert_rule_test:
      - {alertname: TenureStatesDiffer, eval_time: 1m}
      - alertname: TenureStatesDiffer
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: tenure}
            exp_annotations:
              summary: "The members of tenure hold different states"
              description: "A lock may be granted twice. `tenure status` names the members."
              runbook_url: docs/operate/runbook.md#states-differ
      - {alertname: TenureStatesDiffer, eval_time: 6m}

  - interval: 1m
    input_series:
      - {series: 'tenure_disk_low{job="tenure",instance="a",member="n1"}', values: '0 0 1 0'}
      - {series: 'tenure_no_room_for_keys{job="tenure",instance="a",member="n1"}', values: '0 0 1 0'}
    alert_rule_test:
      - {alertname: TenureDiskNearlyFull, eval_time: 1m}
      - alertname: TenureDiskNearlyFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure, instance: a, member: n1}
            exp_annotations:
              summary: "The disk of n1 is nearly full"
              description: "Delete other files on it, or enlarge it. Otherwise the cluster will refuse new keys."
              runbook_url: docs/operate/runbook.md#a-disk-is-nearly-full
      - {alertname: TenureNoRoomForKeys, eval_time: 1m}
      - alertname: TenureNoRoomForKeys
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: tenure}
            exp_annotations:
              summary: "tenure refuses new idempotency keys, because its disks have no room"
              description: "Make room on the disks that `tenure status` names."
              runbook_url: docs/operate/runbook.md#a-disk-is-nearly-full

  - interval: 1m
    input_series:
      - {series: 'up{job="tenure",instance="a"}', values: '1 1 0 1 1 0 0 0 0'}
      - {series: 'up{job="orders",instance="b"}', values: '0x8'}
    alert_rule_test:
      - {alertname: TenureScrapeFails, eval_time: 6m}
      - alertname: TenureScrapeFails
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure, instance: a}
            exp_annotations:
              summary: "a does not answer scrapes"
              description: "Check that the member runs, and that it has --http."
              runbook_url: docs/operate/runbook.md#a-member-is-down

  - interval: 1m
    input_series:
      - {series: 'tenure_has_leader{job="tenure",instance="a",member="n1"}', values: '1 0 1 0 0'}
    alert_rule_test:
      - {alertname: TenureNoLeader, eval_time: 3m}
      - alertname: TenureNoLeader
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: tenure}
            exp_annotations:
              summary: "tenure has no leader"
              description: "Nothing is granted, and leases run out. `tenure status` says what is missing."
              runbook_url: docs/operate/runbook.md#there-is-no-leader

  - interval: 1m
    input_series:
      - {series: 'tenure_ready{job="tenure",instance="a",member="n1"}', values: '0x8'}
      - {series: 'tenure_has_leader{job="tenure",instance="a",member="n1"}', values: '0 0 0 0 1 1 1 1 1'}
    alert_rule_test:
      - {alertname: TenureNotReady, eval_time: 5m}
      - alertname: TenureNotReady
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: tenure}
            exp_annotations:
              summary: "tenure has a leader, but no lock can be granted"
              description: "`tenure status` gives the reason."
              runbook_url: docs/operate/runbook.md#the-leader-grants-nothing

  - interval: 1m
    input_series:
      - {series: 'tenure_failed{job="tenure",instance="a",member="n1"}', values: '0 0 1'}
    alert_rule_test:
      - {alertname: TenureMemberFailed, eval_time: 1m}
      - alertname: TenureMemberFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: tenure, instance: a, member: n1}
            exp_annotations:
              summary: "n1 has stopped by itself, or keeps restarting"
              description: "Its log gives the reason."
              runbook_url: docs/operate/runbook.md#a-member-fails-or-hangs

  - interval: 1m
    input_series:
      - {series: 'tenure_updates_total{job="tenure",instance="a",member="n1"}', values: '0 60 120 120 120 120'}
      - {series: 'tenure_failed{job="tenure",instance="a",member="n1"}', values: '0x5'}
      - {series: 'tenure_updates_total{job="tenure",instance="b",member="stopped"}', values: '7x5'}
    alert_rule_test:
      - {alertname: TenureMemberHangs, eval_time: 2m}
      - alertname: TenureMemberHangs
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: tenure, instance: a, member: n1}
            exp_annotations:
              summary: "n1 hangs, and its other metrics are stale"
              description: "A callback may block the member's Loop. Take a stack trace, and restart the process."
              runbook_url: docs/operate/runbook.md#a-member-fails-or-hangs

  - interval: 1m
    input_series:
      - {series: 'tenure_peer_up{job="tenure",instance="a",member="n1",peer="n2"}', values: '1 0 1 0 0'}
    alert_rule_test:
      - {alertname: TenurePeerDown, eval_time: 3m}
      - alertname: TenurePeerDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure, peer: n2}
            exp_annotations:
              summary: "n2 does not answer the leader"
              description: "Start or replace it. Stop no other member while tenure_may_stop_one is 0."
              runbook_url: docs/operate/runbook.md#a-member-is-down

  - interval: 1m
    input_series:
      - {series: 'tenure_peer_lag_entries{job="tenure",instance="a",member="n1",peer="n2"}', values: '5 20000x9'}
      - {series: 'tenure_peer_up{job="tenure",instance="a",member="n1",peer="n2"}', values: '1x10'}
    alert_rule_test:
      - {alertname: TenurePeerLags, eval_time: 5m}
      - alertname: TenurePeerLags
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure, instance: a, member: n1, peer: n2}
            exp_annotations:
              summary: "n2 does not keep up with the log"
              description: "Check its disk, its processor and its network."
              runbook_url: docs/operate/runbook.md#the-cluster-is-slow

  - interval: 1m
    input_series:
      - {series: 'tenure_copy_too_slow{job="tenure",instance="a",member="n1"}', values: '0 1x9'}
    alert_rule_test:
      - {alertname: TenureCopyTooSlow, eval_time: 5m}
      - alertname: TenureCopyTooSlow
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure}
            exp_annotations:
              summary: "A deployment of tenure can lose its state"
              description: "A new voter needs over half of a shutdown to copy the state. Allow more time, or store less."
              runbook_url: docs/operate/runbook.md#a-copy-takes-too-long

  - interval: 1m
    input_series:
      - {series: 'tenure_cluster_info{job="tenure",instance="a",member="n1",cluster_id="x"}', values: '1x5'}
      - {series: 'tenure_cluster_info{job="tenure",instance="b",member="n2",cluster_id="x"}', values: '1x5'}
      - {series: 'tenure_cluster_info{job="tenure",instance="c",member="n3",cluster_id="y"}', values: '_ _ _ 1 1 1'}
    alert_rule_test:
      - {alertname: TenureSeveralClusters, eval_time: 4m}
      - alertname: TenureSeveralClusters
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: tenure}
            exp_annotations:
              summary: "The members of tenure belong to different clusters"
              description: "Two clusters can grant the same lock. Compare `tenure status` of each member."
              runbook_url: docs/operate/runbook.md#two-clusters-serve

  - interval: 1m
    input_series:
      - {series: 'tenure_leader_changes_total{job="tenure",instance="a",member="n1"}', values: '1x15 2 3 4 5 6 7'}
    alert_rule_test:
      - {alertname: TenureLeaderChangesOften, eval_time: 18m}
      - alertname: TenureLeaderChangesOften
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure}
            exp_annotations:
              summary: "The leader of tenure keeps changing"
              description: "Look for pauses, a slow disk or a slow network. `tenure history` lists the changes."
              runbook_url: docs/operate/runbook.md#the-cluster-is-slow

  - interval: 1m
    input_series:
      - {series: 'tenure_grants_lost_total{job="tenure",instance="a",member="n1",kind="lock",reason="expired"}', values: '0 0 0 1'}
      - {series: 'tenure_grants_lost_total{job="tenure",instance="a",member="n1",kind="lock",reason="broken"}', values: '0 1 2 3'}
    alert_rule_test:
      - {alertname: TenureGrantsLost, eval_time: 2m}
      - alertname: TenureGrantsLost
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure, kind: lock, reason: expired}
            exp_annotations:
              summary: "A holder lost its lock: expired"
              description: "`tenure history --since=10m` says who lost what."
              runbook_url: docs/operate/runbook.md#a-holder-lost-its-lock

  - interval: 1m
    input_series:
      - {series: 'tenure_lease_left_ratio_bucket{job="tenure",instance="a",member="n1",le="0.25"}', values: '0 0 0 1'}
      - {series: 'tenure_lease_left_ratio_bucket{job="tenure",instance="a",member="n1",le="0.75"}', values: '0+20x3'}
    alert_rule_test:
      - {alertname: TenureLeasesRunLow, eval_time: 2m}
      - alertname: TenureLeasesRunLow
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure}
            exp_annotations:
              summary: "A renewal reached tenure with at most a quarter of its lease left"
              description: "A holder nearly lost its locks. Find the pause, or raise the TTL."
              runbook_url: docs/operate/runbook.md#a-holder-lost-its-lock

  - interval: 1m
    input_series:
      - {series: 'tenure_commit_seconds_bucket{job="tenure",instance="a",member="n1",le="0.1"}', values: '0+100x10 1000x30'}
      - {series: 'tenure_commit_seconds_bucket{job="tenure",instance="a",member="n1",le="1"}', values: '0+100x40'}
      - {series: 'tenure_commit_seconds_bucket{job="tenure",instance="a",member="n1",le="+Inf"}', values: '0+100x40'}
    alert_rule_test:
      - {alertname: TenureCommitsSlow, eval_time: 15m}
      - alertname: TenureCommitsSlow
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure}
            exp_annotations:
              summary: "Commits of tenure take more than 250 ms"
              description: "Check the disks and the network of the members."
              runbook_url: docs/operate/runbook.md#the-cluster-is-slow

  - interval: 1m
    input_series:
      - {series: 'tenure_sync_seconds_bucket{job="tenure",instance="a",member="n1",le="0.1"}', values: '0+100x10 1000x30'}
      - {series: 'tenure_sync_seconds_bucket{job="tenure",instance="a",member="n1",le="1"}', values: '0+100x40'}
      - {series: 'tenure_sync_seconds_bucket{job="tenure",instance="a",member="n1",le="+Inf"}', values: '0+100x40'}
    alert_rule_test:
      - {alertname: TenureDiskSlow, eval_time: 15m}
      - alertname: TenureDiskSlow
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure, instance: a, member: n1}
            exp_annotations:
              summary: "Writes to the disk of n1 take more than 100 ms"
              description: "Give the member a faster disk, or one of its own."
              runbook_url: docs/operate/runbook.md#the-cluster-is-slow

  - interval: 1m
    input_series:
      - {series: 'tenure_sync_pending_seconds{job="tenure",instance="a",member="n1"}', values: '0 0.2 30'}
    alert_rule_test:
      - {alertname: TenureDiskStalls, eval_time: 1m}
      - alertname: TenureDiskStalls
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: tenure, instance: a, member: n1}
            exp_annotations:
              summary: "The disk of n1 has not finished a write for 5 s"
              description: "Check the disk and the kernel's log."
              runbook_url: docs/operate/runbook.md#the-cluster-is-slow

  - interval: 1m
    input_series:
      - {series: 'tenure_log_bytes{job="tenure",instance="a",member="n1"}', values: '70 70 70 85 85 85'}
      - {series: 'tenure_log_max_bytes{job="tenure",instance="a",member="n1"}', values: '100x5'}
    alert_rule_test:
      - {alertname: TenureLogNearlyFull, eval_time: 4m}
      - alertname: TenureLogNearlyFull
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure, instance: a, member: n1}
            exp_annotations:
              summary: "The log of n1 is more than 80 % full"
              description: "At 90 % new commands are refused. Lower the load, or raise --log-bytes-max."
              runbook_url: docs/operate/runbook.md#requests-are-refused

  - interval: 1m
    input_series:
      - {series: 'tenure_requests_refused_total{job="tenure",instance="a",member="n1",reason="overloaded"}', values: '0x5 1+1x9'}
      - {series: 'tenure_requests_refused_total{job="tenure",instance="a",member="n1",reason="not_leader"}', values: '0+9x15'}
    alert_rule_test:
      - {alertname: TenureOverloaded, eval_time: 10m}
      - alertname: TenureOverloaded
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure}
            exp_annotations:
              summary: "tenure keeps refusing requests"
              description: "A queue or the log is full, or a client exceeds its quota of commands."
              runbook_url: docs/operate/runbook.md#requests-are-refused

  - interval: 1m
    input_series:
      - {series: 'tenure_limit_used{job="tenure",instance="a",member="n1",limit="sessions"}', values: '80 81x9'}
      - {series: 'tenure_limit_max{job="tenure",instance="a",member="n1",limit="sessions"}', values: '100x10'}
      - {series: 'tenure_limit_used{job="tenure",instance="a",member="n1",limit="keys"}', values: '900x10'}
      - {series: 'tenure_limit_max{job="tenure",instance="a",member="n1",limit="keys"}', values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf'}
    alert_rule_test:
      - {alertname: TenureLimitNearlyReached, eval_time: 5m}
      - alertname: TenureLimitNearlyReached
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure, limit: sessions}
            exp_annotations:
              summary: "More than 80 % of the limit sessions is in use"
              description: "Raise it with `tenure limit`."
              runbook_url: docs/operate/runbook.md#requests-are-refused

  - interval: 1m
    input_series:
      - {series: 'tenure_quota_used{job="tenure",instance="a",member="n1",of="prefix",quota="jobs/",resource="locks"}', values: '8 9x9'}
      - {series: 'tenure_quota_max{job="tenure",instance="a",member="n1",of="prefix",quota="jobs/",resource="locks"}', values: '10x10'}
    alert_rule_test:
      - {alertname: TenureQuotaNearlyReached, eval_time: 5m}
      - alertname: TenureQuotaNearlyReached
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure, of: prefix, quota: jobs/, resource: locks}
            exp_annotations:
              summary: "More than 80 % of the locks of the quota jobs/ are in use"
              description: "Raise it with `tenure quota`."
              runbook_url: docs/operate/runbook.md#requests-are-refused

  - interval: 1m
    input_series:
      - {series: 'tenure_certificate_expiry_timestamp_seconds{job="tenure",instance="a",member="n1",file="tls_cert"}', values: '604890x3'}
    alert_rule_test:
      - {alertname: TenureCertificateExpiresSoon, eval_time: 1m}
      - alertname: TenureCertificateExpiresSoon
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: tenure, instance: a, member: n1, file: tls_cert}
            exp_annotations:
              summary: "A certificate in tls_cert of n1 expires within a week"
              description: "Replace the file. The member reads it again without a restart."
              runbook_url: docs/operate/runbook.md#a-certificate-expires

  - interval: 1m
    input_series:
      - {series: 'tenure_client_sessions_lost_total{job="orders",instance="b",reason="lapsed"}', values: '0 0 0 1'}
    alert_rule_test:
      - {alertname: TenureClientLostSession, eval_time: 2m}
      - alertname: TenureClientLostSession
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: orders, instance: b, reason: lapsed}
            exp_annotations:
              summary: "b lost a session and all that it held: lapsed"
              description: "The process was paused, or it could not reach a leader."
              runbook_url: docs/operate/runbook.md#a-holder-lost-its-lock

  - interval: 1m
    input_series:
      - {series: 'tenure_client_lease_left_ratio_bucket{job="orders",instance="b",le="0.25"}', values: '0 0 0 1'}
    alert_rule_test:
      - {alertname: TenureClientLeasesRunLow, eval_time: 2m}
      - alertname: TenureClientLeasesRunLow
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: orders, instance: b}
            exp_annotations:
              summary: "b renewed a session with at most a quarter of its lease left"
              description: "The process nearly lost its locks. Find the pause, or raise the TTL."
              runbook_url: docs/operate/runbook.md#a-holder-lost-its-lock

  - name: an election changes its leader, and later has none
    interval: 30s
    input_series:
      - {series: 'tenure_client_leading{job="orders",instance="a",election="db"}', values: '1 0 0 0 0 0 0 0'}
      - {series: 'tenure_client_leading{job="orders",instance="b",election="db"}', values: '0 0 1 1 0 0 0 0'}
    alert_rule_test:
      - {alertname: TenureElectionHasNoLeader, eval_time: 1m30s}
      - {alertname: TenureElectionHasNoLeader, eval_time: 2m30s}
      - alertname: TenureElectionHasNoLeader
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: orders, election: db}
            exp_annotations:
              summary: "No replica of orders has led the election db for a minute"
              description: "Its candidates run, but none of them wins. Read what their on_error reports."
              runbook_url: docs/operate/runbook.md#an-election-has-no-leader

  - name: jobs fail, skip, hang and end
    interval: 1m
    input_series:
      - {series: 'tenure_client_job_ticks_total{job="orders",instance="a",name="backup",result="failed"}', values: '0 0 1x60'}
      - {series: 'tenure_client_job_ticks_total{job="orders",instance="a",name="report",result="skipped"}', values: '0 0 1x60'}
      - {series: 'tenure_client_job_ticks_total{job="orders",instance="a",name="sync",result="completed"}', values: '0+1x60'}
      - {series: 'tenure_client_job_next_due_timestamp_seconds{job="orders",instance="a",name="report"}', values: '60x60'}
      # The replica b waits while a has a long run.
      - {series: 'tenure_client_job_next_due_timestamp_seconds{job="orders",instance="a",name="backup"}', values: '86400x60'}
      - {series: 'tenure_client_job_next_due_timestamp_seconds{job="orders",instance="b",name="backup"}', values: '0x60'}
      - {series: 'tenure_client_job_ended{job="orders",instance="a",name="sync"}', values: '0 0 1x60'}
    alert_rule_test:
      - {alertname: TenureJobEnded, eval_time: 1m}
      - {alertname: TenureJobFailed, eval_time: 1m}
      - {alertname: TenureJobFailed, eval_time: 40m}
      - {alertname: TenureJobOverdue, eval_time: 15m}
      - alertname: TenureJobEnded
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: orders, instance: a, name: sync}
            exp_annotations:
              summary: "An error has ended the job sync on a"
              description: "This replica runs no more ticks. Its log has the error."
              runbook_url: docs/operate/runbook.md#a-job-does-not-run
      - alertname: TenureJobFailed
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: orders, name: backup}
            exp_annotations:
              summary: "A tick of the job backup of orders has failed"
              description: "All its runs have failed. Remove the cause, and repeat the tick."
              runbook_url: docs/operate/runbook.md#a-job-does-not-run
      - alertname: TenureJobSkipped
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: orders, name: report}
            exp_annotations:
              summary: "The job report of orders has skipped a tick"
              description: "Look for an outage, or for a run that outlasts its period."
              runbook_url: docs/operate/runbook.md#a-job-does-not-run
      - alertname: TenureJobOverdue
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: critical, job: orders, name: report}
            exp_annotations:
              summary: "A tick of the job report of orders is 15 minutes overdue"
              description: "No replica has begun it. A run hangs, the schedule fails, or the cluster does not serve."
              runbook_url: docs/operate/runbook.md#a-job-does-not-run

  - name: one scrape fails
    interval: 1m
    input_series:
      - {series: 'tenure_client_job_next_due_timestamp_seconds{job="orders",instance="a",name="backup"}', values: '86400x69 stale 86400x60'}
      - {series: 'tenure_client_job_next_due_timestamp_seconds{job="orders",instance="b",name="backup"}', values: '0x130'}
      - {series: 'tenure_client_job_ticks_total{job="orders",instance="a",name="backup",result="failed"}', values: '2x69 stale 2x60'}
      - {series: 'tenure_client_job_ticks_total{job="orders",instance="a",name="backup",result="skipped"}', values: '3x69 stale 3x60'}
      - {series: 'tenure_client_leading{job="orders",instance="a",election="e"}', values: '1x69 stale 1x60'}
      - {series: 'tenure_client_leading{job="orders",instance="b",election="e"}', values: '0x130'}
      # A second cluster runs beside the first one, whose data is not lost.
      - {series: 'tenure_cluster_info{job="orders",instance="a",member="n1",cluster_id="x"}', values: '1x69 stale 1x60'}
      - {series: 'tenure_cluster_info{job="orders",instance="b",member="n2",cluster_id="y"}', values: '_x60 1x70'}
    alert_rule_test:
      - {alertname: TenureJobOverdue, eval_time: 70m}
      - {alertname: TenureElectionHasNoLeader, eval_time: 70m}
      - {alertname: TenureDataLost, eval_time: 70m}
      - {alertname: TenureJobFailed, eval_time: 100m}
      - {alertname: TenureJobSkipped, eval_time: 100m}

  - name: a job's replica starts after an outage, and skips ticks before its first scrape
    interval: 1m
    input_series:
      - {series: 'tenure_client_job_ticks_total{job="orders",instance="a",name="report",result="skipped"}', values: '_x40 3x60'}
      - {series: 'tenure_client_job_ticks_total{job="orders",instance="a",name="report",result="failed"}', values: '_x40 0x60'}
    alert_rule_test:
      - {alertname: TenureJobFailed, eval_time: 45m}
      - {alertname: TenureJobSkipped, eval_time: 75m}
      - alertname: TenureJobSkipped
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: warning, job: orders, name: report}
            exp_annotations:
              summary: "The job report of orders has skipped a tick"
              description: "Look for an outage, or for a run that outlasts its period."
              runbook_url: docs/operate/runbook.md#a-job-does-not-run

  - name: the files of a running member are deleted
    interval: 1m
    input_series:
      - series: tenure_files_missing{job="tenure", instance="a", member="n1"}
        values: 0 0 1
    alert_rule_test:
      - {alertname: TenureFilesMissing, eval_time: 1m}
      - alertname: TenureFilesMissing
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: tenure, instance: a, member: n1}
            exp_annotations:
              summary: "The data files of n1 were deleted or moved"
              description: "Take a backup before you stop the member."
              runbook_url: docs/operate/runbook.md#files-are-missing

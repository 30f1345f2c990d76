# Alert rules for Tenure (docs/operate/metrics.md). They take each job for one cluster.
# In each runbook_url, replace `docs/` with the address at which you keep the manual.
# After a change, run: promtool test rules alerts_test.yml
groups:
  - name: tenure
    rules:
      # The first part covers targets that vanish with their pods. The second covers a longer outage of fixed targets.
      - alert: TenureClusterDown
        expr: >-
          count by (job) (last_over_time(tenure_has_leader[1d])) unless count by (job) (tenure_has_leader)
          or max by (job) (up) == 0 and count by (job) (last_over_time(tenure_has_leader[7d]))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No member of {{ $labels.job }} answers"
          description: "Nothing is granted, and leases run out. Start the members."
          runbook_url: docs/operate/runbook.md#all-members-are-down

      # A cluster id that is less than an hour old has replaced another one.
      - alert: TenureDataLost
        expr: >-
          count by (job, cluster_id) (tenure_cluster_info)
          unless count by (job, cluster_id) (last_over_time(tenure_cluster_info[7d] offset 1h))
          and on (job) count by (job) (count by (job, cluster_id) (last_over_time(tenure_cluster_info[7d]))) > 1
          unless on (job) count by (job) (count by (job, cluster_id) (tenure_cluster_info)) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} is a new cluster, so finished operations may run again"
          description: "Unless you have recovered or restored it, all members have lost their data."
          runbook_url: docs/operate/runbook.md#all-data-is-lost

      - alert: TenureStatesDiffer
        expr: max by (job) (max_over_time(tenure_state_mismatches[2m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The members of {{ $labels.job }} hold different states"
          description: "A lock may be granted twice. `tenure status` names the members."
          runbook_url: docs/operate/runbook.md#states-differ

      - alert: TenureScrapeFails
        expr: up{job=~".*tenure.*"} == 0 unless on (job) ALERTS{alertname="TenureClusterDown"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes"
          description: "Check that the member runs, and that it has --http."
          runbook_url: docs/operate/runbook.md#a-member-is-down

      - alert: TenureNoLeader
        expr: max by (job) (tenure_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader"
          description: "Nothing is granted, and leases run out. `tenure status` says what is missing."
          runbook_url: docs/operate/runbook.md#there-is-no-leader

      - alert: TenureNotReady
        expr: max by (job) (tenure_ready) == 0 and max by (job) (tenure_has_leader) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has a leader, but no lock can be granted"
          description: "`tenure status` gives the reason."
          runbook_url: docs/operate/runbook.md#the-leader-grants-nothing

      # `tenure serve` exits when it fails. Its supervisor then starts it again, which resets the counter.
      - alert: TenureMemberFailed
        expr: tenure_failed == 1 or resets(tenure_updates_total[15m]) >= 3
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.member }} has stopped by itself, or keeps restarting"
          description: "Its log gives the reason."
          runbook_url: docs/operate/runbook.md#a-member-fails-or-hangs

      - alert: TenureMemberHangs
        expr: rate(tenure_updates_total[2m]) == 0 and tenure_failed == 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.member }} hangs, and its other metrics are stale"
          description: "A callback may block the member's Loop. Take a stack trace, and restart the process."
          runbook_url: docs/operate/runbook.md#a-member-fails-or-hangs

      - alert: TenurePeerDown
        expr: max by (job, peer) (tenure_peer_up) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} does not answer the leader"
          description: "Start or replace it. Stop no other member while tenure_may_stop_one is 0."
          runbook_url: docs/operate/runbook.md#a-member-is-down

      - alert: TenurePeerLags
        expr: tenure_peer_lag_entries > 10000 and tenure_peer_up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} does not keep up with the log"
          description: "Check its disk, its processor and its network."
          runbook_url: docs/operate/runbook.md#the-cluster-is-slow

      - alert: TenureCopyTooSlow
        expr: max by (job) (tenure_copy_too_slow) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A deployment of {{ $labels.job }} can lose its state"
          description: "A new voter needs over half of a shutdown to copy the state. Allow more time, or store less."
          runbook_url: docs/operate/runbook.md#a-copy-takes-too-long

      - alert: TenureSeveralClusters
        expr: count by (job) (count by (job, cluster_id) (tenure_cluster_info)) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The members of {{ $labels.job }} belong to different clusters"
          description: "Two clusters can grant the same lock. Compare `tenure status` of each member."
          runbook_url: docs/operate/runbook.md#two-clusters-serve

      - alert: TenureLeaderChangesOften
        expr: max by (job) (increase(tenure_leader_changes_total[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} keeps changing"
          description: "Look for pauses, a slow disk or a slow network. `tenure history` lists the changes."
          runbook_url: docs/operate/runbook.md#the-cluster-is-slow

      - alert: TenureGrantsLost
        expr: sum by (job, kind, reason) (increase(tenure_grants_lost_total{reason!="broken"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A holder lost its {{ $labels.kind }}: {{ $labels.reason }}"
          description: "`tenure history --since=10m` says who lost what."
          runbook_url: docs/operate/runbook.md#a-holder-lost-its-lock

      - alert: TenureLeasesRunLow
        expr: sum by (job) (increase(tenure_lease_left_ratio_bucket{le="0.25"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A renewal reached {{ $labels.job }} with at most a quarter of its lease left"
          description: "A holder nearly lost its locks. Find the pause, or raise the TTL."
          runbook_url: docs/operate/runbook.md#a-holder-lost-its-lock

      - alert: TenureCommitsSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(tenure_commit_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Commits of {{ $labels.job }} take more than 250 ms"
          description: "Check the disks and the network of the members."
          runbook_url: docs/operate/runbook.md#the-cluster-is-slow

      - alert: TenureDiskSlow
        expr: histogram_quantile(0.99, rate(tenure_sync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Writes to the disk of {{ $labels.member }} take more than 100 ms"
          description: "Give the member a faster disk, or one of its own."
          runbook_url: docs/operate/runbook.md#the-cluster-is-slow

      - alert: TenureDiskStalls
        expr: tenure_sync_pending_seconds > 5
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.member }} has not finished a write for 5 s"
          description: "Check the disk and the kernel's log."
          runbook_url: docs/operate/runbook.md#the-cluster-is-slow

      - alert: TenureFilesMissing
        expr: tenure_files_missing == 1
        labels: {severity: critical}
        annotations:
          summary: "The data files of {{ $labels.member }} were deleted or moved"
          description: "Take a backup before you stop the member."
          runbook_url: docs/operate/runbook.md#files-are-missing

      - alert: TenureDiskNearlyFull
        expr: max_over_time(tenure_disk_low[5m]) == 1
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.member }} is nearly full"
          description: "Delete other files on it, or enlarge it. Otherwise the cluster will refuse new keys."
          runbook_url: docs/operate/runbook.md#a-disk-is-nearly-full

      - alert: TenureNoRoomForKeys
        expr: max by (job) (max_over_time(tenure_no_room_for_keys[2m])) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} refuses new idempotency keys, because its disks have no room"
          description: "Make room on the disks that `tenure status` names."
          runbook_url: docs/operate/runbook.md#a-disk-is-nearly-full

      - alert: TenureLogNearlyFull
        expr: tenure_log_bytes / tenure_log_max_bytes > 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The log of {{ $labels.member }} is more than 80 % full"
          description: "At 90 % new commands are refused. Lower the load, or raise --log-bytes-max."
          runbook_url: docs/operate/runbook.md#requests-are-refused

      - alert: TenureOverloaded
        expr: sum by (job) (rate(tenure_requests_refused_total{reason="overloaded"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} keeps refusing requests"
          description: "A queue or the log is full, or a client exceeds its quota of commands."
          runbook_url: docs/operate/runbook.md#requests-are-refused

      - alert: TenureLimitNearlyReached
        expr: max by (job, limit) (tenure_limit_used / tenure_limit_max) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 80 % of the limit {{ $labels.limit }} is in use"
          description: "Raise it with `tenure limit`."
          runbook_url: docs/operate/runbook.md#requests-are-refused

      - alert: TenureQuotaNearlyReached
        expr: max by (job, of, quota, resource) (tenure_quota_used / tenure_quota_max) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 80 % of the {{ $labels.resource }} of the quota {{ $labels.quota }} are in use"
          description: "Raise it with `tenure quota`."
          runbook_url: docs/operate/runbook.md#requests-are-refused

      - alert: TenureCertificateExpiresSoon
        expr: tenure_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate in {{ $labels.file }} of {{ $labels.member }} expires within a week"
          description: "Replace the file. The member reads it again without a restart."
          runbook_url: docs/operate/runbook.md#a-certificate-expires

      - alert: TenureClientLostSession
        expr: sum by (job, instance, reason) (increase(tenure_client_sessions_lost_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost a session and all that it held: {{ $labels.reason }}"
          description: "The process was paused, or it could not reach a leader."
          runbook_url: docs/operate/runbook.md#a-holder-lost-its-lock

      - alert: TenureElectionHasNoLeader
        expr: max by (job, election) (tenure_client_leading) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No replica of {{ $labels.job }} has led the election {{ $labels.election }} for a minute"
          description: "Its candidates run, but none of them wins. Read what their on_error reports."
          runbook_url: docs/operate/runbook.md#an-election-has-no-leader

      - alert: TenureJobEnded
        expr: tenure_client_job_ended == 1
        labels: {severity: critical}
        annotations:
          summary: "An error has ended the job {{ $labels.name }} on {{ $labels.instance }}"
          description: "This replica runs no more ticks. Its log has the error."
          runbook_url: docs/operate/runbook.md#a-job-does-not-run

      # A new process may count a tick before its first scrape, which increase() would miss.
      - alert: TenureJobFailed
        expr: >-
          sum by (job, name) (
            increase(tenure_client_job_ticks_total{result="failed"}[30m]) > 0
            or tenure_client_job_ticks_total{result="failed"}
            unless tenure_client_job_ticks_total == last_over_time(tenure_client_job_ticks_total[1d] offset 30m)
          ) > 0
        labels: {severity: critical}
        annotations:
          summary: "A tick of the job {{ $labels.name }} of {{ $labels.job }} has failed"
          description: "All its runs have failed. Remove the cause, and repeat the tick."
          runbook_url: docs/operate/runbook.md#a-job-does-not-run

      - alert: TenureJobSkipped
        expr: >-
          sum by (job, name) (
            increase(tenure_client_job_ticks_total{result="skipped"}[30m]) > 0
            or tenure_client_job_ticks_total{result="skipped"}
            unless tenure_client_job_ticks_total == last_over_time(tenure_client_job_ticks_total[1d] offset 30m)
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: "The job {{ $labels.name }} of {{ $labels.job }} has skipped a tick"
          description: "Look for an outage, or for a run that outlasts its period."
          runbook_url: docs/operate/runbook.md#a-job-does-not-run

      # Only the replica that runs a tick shows the next one, and its scrape may fail.
      - alert: TenureJobOverdue
        expr: time() - max by (job, name) (max_over_time(tenure_client_job_next_due_timestamp_seconds[5m])) > 15 * 60
        labels: {severity: critical}
        annotations:
          summary: "A tick of the job {{ $labels.name }} of {{ $labels.job }} is 15 minutes overdue"
          description: "No replica has begun it. A run hangs, the schedule fails, or the cluster does not serve."
          runbook_url: docs/operate/runbook.md#a-job-does-not-run

      - alert: TenureClientLeasesRunLow
        expr: sum by (job, instance) (increase(tenure_client_lease_left_ratio_bucket{le="0.25"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} renewed a session with at most a quarter of its lease left"
          description: "The process nearly lost its locks. Find the pause, or raise the TTL."
          runbook_url: docs/operate/runbook.md#a-holder-lost-its-lock

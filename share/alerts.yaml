# SPDX-License-Identifier: MIT
# Alerts on redlatch's metrics, for Prometheus (rule_files). docs/observability.md says what to do about each.
groups:
  - name: redlatch
    rules:
      - alert: RedlatchLockLost
        expr: sum by (job, instance, client, reason) (increase(redlatch_locks_lost_total[5m])) > 0
        labels:
          severity: critical
        annotations:
          summary: Somebody worked without a lock ({{ $labels.reason }})
          description: Check the data that the lock protects. Then use a longer ttl, or let the library renew the lock.
      - alert: RedlatchNoQuorum
        expr: sum by (job, instance, client) (increase(redlatch_acquires_total{result="no_quorum"}[5m])) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Locks cannot be had, since too few servers answer
          description: redlatch_node_up tells which servers are missing.
      - alert: RedlatchRefused
        expr: sum by (job, instance, client) (increase(redlatch_acquires_total{result="auth"}[5m])) > 0
        labels:
          severity: critical
        annotations:
          summary: The servers refuse the password or the commands
          description: Waiting does not help. Compare the URL and the ACL with the list of rights in redlatch(7).
      - alert: RedlatchRenewalsFail
        expr: sum by (job, instance, client) (increase(redlatch_jeopardies_total[5m])) > 0
        labels:
          severity: warning
        annotations:
          summary: Locks are not renewed in time, and will be lost if that goes on
          description: Look at the servers first, then at pauses of the process.
      - alert: RedlatchMixedTtls
        expr: sum by (job, instance, client) (increase(redlatch_mixed_ttls_total[5m])) > 0
        labels:
          severity: warning
        annotations:
          summary: A lock name is used with different ttls, and max_ttl_ms is not set
          description: After a server's data loss it could get two holders. Set max_ttl_ms on all clients; the log names the lock.
      - alert: RedlatchRenewalsLate
        expr: histogram_quantile(0.01, sum by (job, le) (rate(redlatch_renewal_slack_ratio_bucket[10m]))) < 0.4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: One in a hundred renewals comes when less than 40 % of the lease is left
          description: The next pause may lose a lock. Use a longer ttl, or find out what is slow.
      - alert: RedlatchServerDown
        expr: redlatch_node_up == 0 and on (job, instance, client, node) increase(redlatch_node_requests_total{outcome="unreachable"}[5m]) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The lock server {{ $labels.node }} is down
          description: Locks still work while a majority is up, but there is no reserve.
      - alert: RedlatchServerForgot
        expr: sum by (job, instance, client, node) (increase(redlatch_node_losses_total[5m])) > 0
        labels:
          severity: warning
        annotations:
          summary: The lock server {{ $labels.node }} came back without its data, or with old data
          description: It grants no new locks for one ttl. Restart only one server at a time.
      - alert: RedlatchClockStepped
        expr: sum by (job, instance, client, node) (increase(redlatch_node_clock_steps_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: The clock of the lock server {{ $labels.node }} was stepped
          description: A step forward ends leases early. Let chrony slew the clock, and start Redis once it is right.
      - alert: RedlatchLongWait
        expr: max by (job, instance, client) (redlatch_acquire_oldest_wait_seconds) > 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Somebody has waited for a lock for more than a minute
          description: A lock is held for too long, or too many want it. Change the minute to what your users bear.
      - alert: RedlatchNotOneLeader
        expr: sum by (job, election) (redlatch_leader) != 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Election {{ $labels.election }} has {{ $value }} leaders
          description: With 0 nobody does the work. With more, one does not know yet that it was succeeded, or the processes use different servers.
      - alert: RedlatchLeaderFlaps
        expr: max by (job, election) (increase(redlatch_leader_changes_total[15m])) > 5
        labels:
          severity: warning
        annotations:
          summary: Election {{ $labels.election }} changes its leader again and again
          description: Leaders lose the lock, or stop too soon. Their logs say why.

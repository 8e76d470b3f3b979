# Alerts for the metrics that `proxwarden report --format prometheus --out FILE.prom` writes for node_exporter's
# textfile collector. Run that command from cron every five minutes, and add this file to Prometheus' rule_files.
groups:
  - name: proxwarden
    rules:
      - alert: ProxWardenNotRunning
        expr: time() - proxwarden_last_run_timestamp_seconds > 300
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: check-and-failover has not run for {{ $value | humanizeDuration }}
          description: Guests are not being checked and would not be failed over. Check the ProxWarden service or cron job, and its log.
      - alert: ProxWardenReportOld
        expr: time() - proxwarden_report_timestamp_seconds > 1800
        labels: { severity: warning }
        annotations:
          summary: ProxWarden metrics are {{ $value | humanizeDuration }} old
          description: The other alerts are unreliable until `proxwarden report` updates its file. Check its cron job.
      - alert: ProxWardenReportMissing
        expr: absent(proxwarden_report_timestamp_seconds)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: ProxWarden metrics are missing
          description: Check that node_exporter is scraped and can read the file that `proxwarden report` writes.
      - alert: ProxWardenPaused
        expr: proxwarden_paused == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: ProxWarden is paused
          description: Automatic actions are suspended. Run `proxwarden unpause` to resume them.
      - alert: ProxWardenContainerUnhealthy
        expr: proxwarden_container_verdict{verdict="unhealthy"} == 1 and on (container) proxwarden_container_maintenance == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.container }} is unhealthy'
          description: 'Run `proxwarden check-and-failover --dry-run --explain` to see what ProxWarden would do.'
      - alert: ProxWardenContainerInconclusive
        expr: proxwarden_container_verdict{verdict="inconclusive"} == 1 and on (container) proxwarden_container_maintenance == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.container }} may be down'
          description: 'Its checks are inconclusive, as when one of two nodes has failed. Run `proxwarden status` to see why, and what to do.'
      - alert: ProxWardenHandsOff
        expr: proxwarden_container_hands_off == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.container }} is in the error state and is not protected'
          description: 'An operation failed. Run `proxwarden status {{ $labels.container }}`, fix the cause, then run `proxwarden ack {{ $labels.container }}`.'
      - alert: ProxWardenNoBackup
        expr: proxwarden_container_backup_usable == 0
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.container }} has no usable backup'
          description: 'Run `proxwarden backup list {{ $labels.container }}` to see why, or `proxwarden backup {{ $labels.container }}` to create one.'
      - alert: ProxWardenFailoverBlocked
        expr: proxwarden_container_failover_outcome{outcome="blocked"} == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.container }} would not be failed over ({{ $labels.event }})'
          description: 'Run `proxwarden doctor {{ $labels.container }}` to see what blocks the failover.'
      - alert: ProxWardenFailedOver
        expr: time() - proxwarden_last_operation_timestamp_seconds{kind="failover"} < 3600
        labels: { severity: info }
        annotations:
          summary: '{{ $labels.container }} was failed over ({{ $labels.status }})'
          description: 'Run `proxwarden history {{ $labels.container }}` for details.'

# Alert rules for Syncline. Name this file under rule_files in prometheus.yml.
groups:
  - name: syncline
    rules:
      - alert: SynclineNodeDown
        expr: up{job="syncline"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Syncline does not answer on {{ $labels.instance }}."
          description: "Run `systemctl status synclined` on that server."

      - alert: SynclineUnhealthy
        expr: syncline_healthy == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has stopped syncing."
          description: "`syncline status` says why."

      - alert: SynclineNotReady
        expr: syncline_ready == 0 unless on (instance) syncline_state{state="drained"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready for requests."
          description: "`syncline status` says why."

      - alert: SynclineConnectionDown
        expr: syncline_peer_linked == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no connection to {{ $labels.peer }}."
          description: "Check that server, and the UDP port between the two."

      - alert: SynclineOneCopy
        expr: max(syncline_fully_synced_copies) < 2
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Fewer than two servers have all files."
          description: "One more failure loses uploads. Start another server."

      - alert: SynclineNoPersistentCopy
        expr: max(syncline_persistent_copies) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Only ephemeral servers have all files."
          description: "If they all stop, the files are gone. Start a persistent server."

      - alert: SynclineAbsentMembers
        expr: max(syncline_absent_members) > 0
        for: 5m
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} ephemeral servers have vanished without a hand-over."
          description: "`syncline status` names them, and lists the files that only they had."

      - alert: SynclineBehind
        expr: syncline_folder_behind_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is over a minute behind in {{ $labels.folder }}."
          description: "`syncline status --watch` shows the transfers in progress."

      - alert: SynclineBacklog
        expr: syncline_problems{kind="backlog"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Replication to or from {{ $labels.instance }} is not catching up."
          description: "Check the network and the setting upload. `syncline status` has details."

      - alert: SynclineMissingFolder
        expr: syncline_problems{kind="missing_folder"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not sync one of the cluster's folders."
          description: "`syncline status` names the folder, and shows the command that adds it."

      - alert: SynclineStalled
        expr: syncline_problems{kind="stalled"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A scan, a read or a write makes no progress on {{ $labels.instance }}."
          description: "Uploads may not be replicated. `syncline status` names what is stalled."

      - alert: SynclineSlowUploads
        expr: >-
          histogram_quantile(0.9, sum by (le) (rate(syncline_upload_everywhere_seconds_bucket[10m])))
          > 2.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A tenth of the uploads takes over 2.5 s to reach every server."
          description: "syncline_upload_arrival_seconds shows which server is slow."

      - alert: SynclineRefusedUploads
        expr: increase(syncline_barriers_total{result="refused"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has answered uploaders with 503."
          description: "`syncline status` on that server names the server that causes it."

      - alert: SynclineStaleRequests
        expr: increase(syncline_barriers_total{result="stale"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Requests on {{ $labels.instance }} are answered with possibly stale files."
          description: "`syncline status` on that server names the server that causes it."

      - alert: SynclineSlowBarriers
        expr: histogram_quantile(0.99, rate(syncline_barrier_wait_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One in 100 requests on {{ $labels.instance }} waits over 0.25 s for files."
          description: "`syncline status` on that server names the server that causes it."

      - alert: SynclineProblems
        expr: syncline_problems > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $value }} problems."
          description: "`syncline status` lists them."

      - alert: SynclineConflicts
        expr: max by (folder) (syncline_folder_recent_conflicts) > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.folder }} has {{ $value }} open conflicts from the last week."
          description: "Resolve them with `syncline ui` or `syncline conflicts`."

      - alert: SynclineMassChange
        expr: max by (folder) (syncline_folder_mass_changes) > 0
        labels: {severity: critical}
        annotations:
          summary: "One server has deleted or rewritten much of {{ $labels.folder }}."
          description: "See `syncline status`, then `syncline approve` or `syncline reject`."

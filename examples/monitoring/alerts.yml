# Prometheus alert rules for Ashlar; see docs/guide/monitoring.md. AshlarNodeDown expects the job name "ashlar".
#
# The annotation "code" is what 'gluster health mute' takes. The lines that begin with "unless" apply mutes and the
# maintenance of nodes; ashlar_pool_problems already leaves out what these silence.
groups:
  - name: ashlar
    rules:
      - alert: AshlarNodeDown
        # The other nodes report its maintenance, and its last ashlar_info links its instance to its UUID.
        expr: >-
          up{job="ashlar"} == 0
          unless on (job, instance) (last_over_time(ashlar_info[1w]) and on (job, node) ashlar_pool_node_maintenance == 1)
          unless on (job, volume) ashlar_muted{code="node-down"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "glusterd on {{ $labels.instance }} does not answer"
          description: "Check the host, and run 'systemctl start glusterd' there."
          code: node-down
      - alert: AshlarPeerDisconnected
        expr: >-
          ashlar_peer_connected == 0
          unless on (job, instance, peer) ashlar_pool_node_maintenance == 1
          unless on (job, instance) ashlar_node_maintenance == 1
          unless on (job, volume) ashlar_muted{code=~"node-down|nodes-disconnected"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not reach {{ $labels.peer }}"
          description: "Check that host and its network, and run 'gluster health'."
          code: nodes-disconnected
      - alert: AshlarNoMajority
        expr: >-
          ashlar_pool_majority == 0
          unless on (job, volume) ashlar_muted{code="pool-no-leader"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches no majority of the pool"
          description: "Bring the other nodes back; see 'gluster peer status'."
          code: pool-no-leader
      - alert: AshlarBrickDown
        expr: >-
          ashlar_brick_up == 0
          unless on (job, volume) ashlar_muted{code="brick-down"}
          unless on (job, instance, volume) ashlar_silenced_problems{code="brick-held", silenced_by="mute"}
          unless on (job, instance) ashlar_node_maintenance == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Brick {{ $labels.brick }} does not run"
          description: "'gluster volume start {{ $labels.volume }} force' starts it again."
          code: brick-down
      - alert: AshlarBrickUnresponsive
        expr: >-
          ashlar_brick_responds == 0
          unless on (job, volume) ashlar_muted{code="brick-unresponsive"}
          unless on (job, instance) ashlar_node_maintenance == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Brick {{ $labels.brick }} runs but does not respond"
          description: "Kill its process, and run 'gluster volume start {{ $labels.volume }} force'."
          code: brick-unresponsive
      - alert: AshlarDiskHung
        expr: >-
          ashlar_brick_disk_answers == 0 unless ashlar_brick_responds == 0
          unless on (job, volume) ashlar_muted{code="disk-hung"}
          unless on (job, instance) ashlar_node_maintenance == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The disk of brick {{ $labels.brick }} does not answer"
          description: "Run 'dmesg' on its host, and check whether the file system is frozen."
          code: disk-hung
      - alert: AshlarVolumeWithoutQuorum
        expr: >-
          max by (job, volume) (ashlar_volume_redundancy_left) < 0
          unless on (job, volume) ashlar_muted{code="volume-no-quorum"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Volume {{ $labels.volume }} cannot serve some of its files"
          description: "'gluster health' lists the bricks that must come back."
          code: volume-no-quorum
      - alert: AshlarSplitBrain
        expr: >-
          max by (job, volume) (ashlar_volume_split_brain_files) > 0
          unless on (job, volume) ashlar_muted{code="split-brain"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Volume {{ $labels.volume }} has files in split brain"
          description: "'gluster volume heal {{ $labels.volume }} info split-brain' lists them."
          code: split-brain
      - alert: AshlarHealBacklog
        expr: >-
          max by (job, volume) (ashlar_volume_heal_files) > 0
          unless on (job, volume) ashlar_silenced_problems{code="heal-backlog"}
          unless on (job, volume) ashlar_muted{code="heal-backlog"}
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Files of volume {{ $labels.volume }} have needed heal for an hour"
          description: "'gluster volume heal {{ $labels.volume }} info' lists them."
          code: heal-backlog
      - alert: AshlarBrickErrors
        expr: >-
          increase(ashlar_brick_errors_total{error!="EDQUOT"}[10m]) > 0
          unless on (job, instance) ashlar_node_maintenance == 1
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Requests fail with {{ $labels.error }} on brick {{ $labels.brick }}"
          description: "Read the brick's log, and run 'gluster doctor' on its host."
      - alert: AshlarBrickSlow
        expr: >-
          histogram_quantile(0.9, rate(ashlar_brick_request_duration_seconds_bucket{kind=~"read|write"}[5m])) > 1
          unless on (job, instance) ashlar_node_maintenance == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A tenth of the {{ $labels.kind }}s on brick {{ $labels.brick }} take over a second"
          description: "Check the load and the health of its disk."
      - alert: AshlarBrickNearlyFull
        expr: >-
          ashlar_brick_free_bytes / ashlar_brick_size_bytes < 0.1
          unless on (job, volume) ashlar_muted{code="brick-space-low"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Brick {{ $labels.brick }} is over 90% full"
          description: "Delete files, or add bricks to volume {{ $labels.volume }} and rebalance it."
          code: brick-space-low
      - alert: AshlarBrickInodesLow
        expr: >-
          ashlar_brick_free_inodes / (ashlar_brick_inodes > 0) < 0.1
          unless on (job, volume) ashlar_muted{code="brick-inodes-low"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Brick {{ $labels.brick }} has used over 90% of its inodes"
          description: "Delete files, or add bricks to volume {{ $labels.volume }} and rebalance it."
          code: brick-inodes-low
      - alert: AshlarVolumeFull
        expr: max by (job, volume) (ashlar_pool_problems{severity="critical", topic="space"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Volume {{ $labels.volume }} refuses writes because bricks are full"
          description: "Delete files, or add bricks and rebalance the volume. 'gluster health' lists the full bricks."
          code: volume-full
      - alert: AshlarCorruptedFiles
        expr: >-
          ashlar_brick_corrupted_files > 0
          unless on (job, volume) ashlar_muted{code="corrupted-files"}
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "Brick {{ $labels.brick }} has corrupted files that are not repaired"
          description: "'gluster volume bitrot {{ $labels.volume }} scrub status' lists them."
          code: corrupted-files
      - alert: AshlarQuotaSoftLimit
        expr: >-
          ashlar_quota_used_bytes > ashlar_quota_soft_limit_bytes
          unless (ashlar_quota_used_bytes < ashlar_quota_hard_limit_bytes and on (job, volume) ashlar_muted{code="quota-soft-limit"})
          unless (ashlar_quota_used_bytes >= ashlar_quota_hard_limit_bytes and on (job, volume) ashlar_muted{code="quota-hard-limit"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} on volume {{ $labels.volume }} is over its soft limit"
          description: "Remove files, or raise the limit."
          code: quota-soft-limit, quota-hard-limit
      - alert: AshlarQuotaObjectsSoftLimit
        expr: >-
          ashlar_quota_used_objects > ashlar_quota_soft_limit_objects
          unless (ashlar_quota_used_objects < ashlar_quota_hard_limit_objects and on (job, volume) ashlar_muted{code="quota-soft-limit"})
          unless (ashlar_quota_used_objects >= ashlar_quota_hard_limit_objects and on (job, volume) ashlar_muted{code="quota-hard-limit"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} on volume {{ $labels.volume }} is over its soft limit of objects"
          description: "Remove files, or raise the limit."
          code: quota-soft-limit, quota-hard-limit
      - alert: AshlarSnapshotOverdue
        expr: >-
          max by (job, volume) (time() - (ashlar_snapshot_newest_timestamp_seconds > 0)
          > 2 * (ashlar_snapshot_schedule_interval_seconds > 0))
          unless on (job, volume) ashlar_muted{code="snapshot-overdue"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Volume {{ $labels.volume }} has missed a scheduled snapshot"
          description: "'gluster health' shows the cause."
          code: snapshot-overdue
      - alert: AshlarGeoReplicationBehind
        expr: >-
          (ashlar_georep_active == 0 unless on (job, volume) ashlar_muted{code="georep-faulty"})
          or (time() - (ashlar_georep_last_synced_timestamp_seconds > 0) > 900
          unless on (job, volume) ashlar_muted{code=~"georep-faulty|georep-behind"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.secondary }} does not keep up with volume {{ $labels.volume }}"
          description: "See 'gluster volume geo-replication {{ $labels.volume }} {{ $labels.secondary }} status detail'."
          code: georep-faulty, georep-behind
      - alert: AshlarS3GatewayDown
        expr: >-
          ashlar_s3_up == 0
          unless on (job, volume) ashlar_muted{code="s3-down"}
          unless on (job, instance) ashlar_node_maintenance == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The S3 gateway of volume {{ $labels.volume }} on {{ $labels.instance }} is offline"
          description: "'gluster volume s3 {{ $labels.volume }} status' shows the reason."
          code: s3-down
      - alert: AshlarS3RequestsFailing
        # The status 501 means that a client has asked for a feature that the gateway lacks.
        expr: >-
          sum by (job, instance, volume) (rate(ashlar_s3_requests_total{status=~"5..",status!="501"}[5m]))
          > 0.05 * sum by (job, instance, volume) (rate(ashlar_s3_requests_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The S3 gateway of volume {{ $labels.volume }} on {{ $labels.instance }} fails over 5% of its requests"
          description: "Run 'gluster health', and read {{ $labels.volume }}-s3.log in /var/log/glusterfs on that node."
      # The last two rules cover every problem that 'gluster health' lists, including those that have no rule of their own.
      - alert: AshlarPoolDegraded
        expr: max by (job, topic, volume) (ashlar_pool_problems{severity!="warning"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.volume }}Volume {{ . }}{{ else }}The pool{{ end }} has had a problem
            {{- with $labels.topic }} with {{ . }}{{ end }} for an hour
          description: "'gluster health' lists it with its remedy."
          code: >-
            {{ range $i, $one := printf "max by (code) (ashlar_problems{severity!='warning',job=%q,topic=%q,volume=%q})"
            $labels.job $labels.topic $labels.volume | query | sortByLabel "code" }}{{ if $i }}, {{ end }}{{ $one.Labels.code }}{{ end }}
      - alert: AshlarPoolWarning
        expr: >-
          max by (job, topic, volume) (ashlar_pool_problems{severity="warning"}) > 0
          unless on (job, instance) ashlar_node_maintenance == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.volume }}Volume {{ . }}{{ else }}The pool{{ end }} has had a warning
            {{- with $labels.topic }} about {{ . }}{{ end }} for an hour
          description: "'gluster health' lists it with its remedy."
          code: >-
            {{ range $i, $one := printf "max by (code) (ashlar_problems{severity='warning',job=%q,topic=%q,volume=%q})"
            $labels.job $labels.topic $labels.volume | query | sortByLabel "code" }}{{ if $i }}, {{ end }}{{ $one.Labels.code }}{{ end }}

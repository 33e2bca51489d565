# A new mounter starts beside the old one, and is ready when it has taken over all mounts of the node.
# It has no liveness probe, because a restart of its container would kill clients that may be working.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-mounter
  namespace: {{ .Release.Namespace }}
spec:
  updateStrategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {{- include "ashlar.labels" (list . "mounter") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ashlar.labels" (list . "mounter") | nindent 8 }}
    spec:
      {{- include "ashlar.nodePod" . | nindent 6 }}
      containers:
        - name: mounter
          {{- include "ashlar.nodeContainer" . | nindent 10 }}
          args: [mounter, --state-dir=/run/ashlar-csi, --ready-file=/tmp/ready]
          resources: {{ toJson .Values.mounter.resources }}
          volumeMounts:
            {{- include "ashlar.stateMounts" . | nindent 12 }}
            {{- include "ashlar.tlsMounts" . | nindent 12 }}
      volumes:
        {{- include "ashlar.stateVolumes" . | nindent 8 }}
        {{- include "ashlar.tlsVolumes" . | nindent 8 }}

# A controller holds a lock on each provisioner's directory, so a new pod could do nothing until the old one has ended.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-controller
  namespace: {{ .Release.Namespace }}
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels: {{- include "ashlar.labels" (list . "controller") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ashlar.labels" (list . "controller") | nindent 8 }}
    spec:
      {{- include "ashlar.pod" . | nindent 6 }}
      priorityClassName: system-cluster-critical
      serviceAccountName: {{ .Release.Name }}-controller
      nodeSelector: {{ toJson (merge (dict "kubernetes.io/os" "linux") .Values.controller.nodeSelector) }}
      tolerations: {{ toJson .Values.controller.tolerations }}
      securityContext:
        runAsUser: 0  # the bricks check the user id that libgfapi sends
      containers:
        - name: controller
          {{- include "ashlar.image" . | nindent 10 }}
          args: [controller, "--endpoint=unix:///csi/csi.sock", --config=/etc/ashlar-csi/pools.json]
          {{- include "ashlar.livenessProbe" "unix:///csi/csi.sock" | nindent 10 }}
          resources: {{ toJson .Values.controller.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL], add: [NET_BIND_SERVICE]}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: config, mountPath: /etc/ashlar-csi, readOnly: true}
            {{- include "ashlar.tlsMounts" . | nindent 12 }}
        {{- range $name, $image := .Values.sidecars }}
        {{- if and $image (or (ne $name "snapshotter") $.Values.snapshots.enabled) }}
        - name: {{ $name }}
          image: {{ $image | quote }}
          args: [--csi-address=/csi/csi.sock, --timeout=60s]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: socket, mountPath: /csi}
        {{- end }}
        {{- end }}
      volumes:
        - name: socket
          emptyDir: {}
        - name: config
          secret: {secretName: {{ .Release.Name }}-controller, defaultMode: 256}
        {{- include "ashlar.tlsVolumes" . | nindent 8 }}

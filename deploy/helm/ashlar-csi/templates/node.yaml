# Two node plugins would share one registration with the kubelet, so this DaemonSet must not have maxSurge.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-node
  namespace: {{ .Release.Namespace }}
spec:
  updateStrategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels: {{- include "ashlar.labels" (list . "node") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ashlar.labels" (list . "node") | nindent 8 }}
    spec:
      {{- include "ashlar.nodePod" . | nindent 6 }}
      containers:
        - name: node
          {{- include "ashlar.nodeContainer" . | nindent 10 }}
          args:
            - node
            - --endpoint=unix://{{ .Values.kubeletDir }}/plugins/ashlar.csi/csi.sock
            - --registration-dir={{ .Values.kubeletDir }}/plugins_registry
            - --config=/etc/ashlar-csi/pools.json
            - --node-id=$(NODE_NAME)
            - --state-dir=/run/ashlar-csi
            - --ready-file=/tmp/ready
          {{- include "ashlar.livenessProbe" (printf "unix://%s/plugins/ashlar.csi/csi.sock" .Values.kubeletDir) | nindent 10 }}
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
          resources: {{ toJson .Values.node.resources }}
          volumeMounts:
            {{- include "ashlar.stateMounts" . | nindent 12 }}
            - {name: kubelet, mountPath: {{ .Values.kubeletDir | quote }}, mountPropagation: Bidirectional}
            - {name: config, mountPath: /etc/ashlar-csi, readOnly: true}
      volumes:
        {{- include "ashlar.stateVolumes" . | nindent 8 }}
        - name: kubelet
          hostPath: {path: {{ .Values.kubeletDir | quote }}, type: Directory}
        - name: config
          secret: {secretName: {{ .Release.Name }}-node}

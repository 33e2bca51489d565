{{/* The labels that select the pods of one component. The argument is the list of the context and the component. */}}
{{- define "ashlar.labels" -}}
app.kubernetes.io/name: ashlar-csi
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "ashlar.image" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.Version }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{/* The servers see the node's address, and their names are resolved as on the node. */}}
{{- define "ashlar.pod" -}}
hostNetwork: true
dnsPolicy: Default
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
{{- with .Values.image.architectures }}
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms:
        - matchExpressions:
            - {key: kubernetes.io/arch, operator: In, values: {{ toJson . }}}
{{- end }}
{{- end }}

{{/* The argument is the endpoint. A probe over HTTP would need a port of the host. */}}
{{- define "ashlar.livenessProbe" -}}
livenessProbe:
  exec:
    command: [ashlar-csi, probe, "--endpoint={{ . }}"]
  initialDelaySeconds: 10
  periodSeconds: 30
  timeoutSeconds: 15
  failureThreshold: 4
{{- end }}

{{/* Without hostPID, a client could not read the groups of its callers. */}}
{{- define "ashlar.nodePod" -}}
{{ include "ashlar.pod" . }}
hostPID: true
priorityClassName: system-node-critical
serviceAccountName: {{ .Release.Name }}-node
automountServiceAccountToken: false
nodeSelector: {{ toJson (merge (dict "kubernetes.io/os" "linux") .Values.node.nodeSelector) }}
{{- /* An upgrade with --reuse-values from an earlier chart has no such value. */}}
tolerations: {{ toJson (dig "tolerations" (list (dict "operator" "Exists")) .Values.node) }}
{{- end }}

{{- define "ashlar.nodeContainer" -}}
{{ include "ashlar.image" . }}
securityContext:
  privileged: true
readinessProbe:
  exec:
    command: [test, -e, /tmp/ready]
  periodSeconds: 5
  timeoutSeconds: 5
{{- end }}

{{- define "ashlar.stateMounts" -}}
- {name: state, mountPath: /run/ashlar-csi, mountPropagation: Bidirectional}
- {name: clients, mountPath: /run/gluster/mounts}
{{- end }}

{{- define "ashlar.stateVolumes" -}}
- name: state
  hostPath: {path: /run/ashlar-csi, type: DirectoryOrCreate}
- name: clients
  hostPath: {path: /run/gluster/mounts, type: DirectoryOrCreate}
{{- end }}

{{/* The image has links from /etc/ssl to /etc/ashlar-tls. Only the existence of secure-access matters. */}}
{{- define "ashlar.tlsMounts" -}}
{{- if (.Values.credentials).secretName }}
- {name: credentials, mountPath: /etc/glusterfs/credentials, readOnly: true}
{{- end }}
{{- if .Values.tls.secretName }}
- {name: tls, mountPath: /etc/ashlar-tls, readOnly: true}
{{- end }}
{{- if .Values.tls.management }}
- {name: secure-access, mountPath: /var/lib/glusterd, readOnly: true}
{{- end }}
{{- end }}

{{- define "ashlar.tlsVolumes" -}}
{{- if (.Values.credentials).secretName }}
- name: credentials
  secret: {secretName: {{ .Values.credentials.secretName | quote }}, defaultMode: 256}
{{- end }}
{{- if .Values.tls.secretName }}
- name: tls
  secret: {secretName: {{ .Values.tls.secretName | quote }}, defaultMode: 256}
{{- end }}
{{- if .Values.tls.management }}
- name: secure-access
  secret:
    secretName: {{ .Release.Name }}-node
    items:
      - {key: secure-access, path: secure-access}
{{- end }}
{{- end }}

apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: ashlar.csi
spec:
  attachRequired: false
  fsGroupPolicy: File
  volumeLifecycleModes: [Persistent]
{{- $hasVolume := false }}
{{- range .Values.pools }}{{ if .volumes }}{{ $hasVolume = true }}{{ end }}{{ end }}
{{- if and .Values.storageClass.create $hasVolume }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ .Values.storageClass.name }}
  annotations:
    storageclass.kubernetes.io/is-default-class: {{ .Values.storageClass.isDefault | quote }}
provisioner: ashlar.csi
allowVolumeExpansion: true
reclaimPolicy: {{ .Values.storageClass.reclaimPolicy }}
mountOptions: {{ toJson .Values.storageClass.mountOptions }}
parameters:
  {{- range $key, $value := .Values.storageClass.parameters }}
  {{- if and (eq $key "mode") (not (kindIs "string" $value)) }}
  {{- fail "storageClass.parameters.mode is octal, so quote it or use --set-string" }}
  {{- end }}
  {{ $key }}: {{ kindIs "float64" $value | ternary (int64 $value) $value | quote }}
  {{- end }}
{{- end }}
{{- if .Values.snapshots.enabled }}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: {{ .Values.snapshots.className }}
driver: ashlar.csi
deletionPolicy: {{ .Values.snapshots.deletionPolicy }}
{{- end }}

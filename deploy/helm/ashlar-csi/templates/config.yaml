{{- if not .Values.pools }}
{{- fail "name a pool, for example with --set 'pools.main.servers={server1,server2}'" }}
{{- end }}
{{- if and .Values.tls.management (not .Values.tls.secretName) }}
{{- fail "tls.management needs tls.secretName" }}
{{- end }}
{{- $withoutTokens := dict }}
{{- range $name, $pool := .Values.pools }}
{{- $servers := required (printf "pools.%s.servers is missing" $name) $pool.servers }}
{{- if not (kindIs "slice" $servers) }}
{{- fail (printf "pools.%s.servers must be a list, as in {server1,server2}" $name) }}
{{- end }}
{{- range $volume, $settings := $pool.volumes }}
{{- $_ := required (printf "pools.%s.volumes.%s.directory is missing" $name $volume) $settings.directory }}
{{- $_ := required (printf "pools.%s.volumes.%s.token is missing" $name $volume) $settings.token }}
{{- end }}
{{- $_ := set $withoutTokens $name (dict "servers" $servers) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-controller
  namespace: {{ .Release.Namespace }}
data:
  pools.json: {{ toJson .Values.pools | b64enc }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-node
  namespace: {{ .Release.Namespace }}
data:
  pools.json: {{ toJson $withoutTokens | b64enc }}
  secure-access: ""

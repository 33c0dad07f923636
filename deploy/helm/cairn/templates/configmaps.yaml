{{- $name := include "cairn.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "cairn.metadata" (list . "-init") | nindent 2 }}
data: {{ toJson .Values.init.scripts }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $isMounted := ne (dig "status" "currentRevision" "" $running) (dig "status" "updateRevision" "" $running) }}
{{- range dig "spec" "template" "spec" "volumes" list $running }}
{{- if and (eq .name "settings") .configMap }}{{ $isMounted = true }}{{ end }}
{{- end }}
{{- with and $isMounted (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-settings")) }}
---
# The pods of charts up to 1.14 read their settings here. The file stays unchanged while such a pod may exist.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "cairn.metadata" (list $ "-settings") | nindent 2 }}
data: {{ toJson .data }}
{{- end }}

{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cairn.name" .) }}
{{- $replicas := int .Values.replicas }}
{{- if and $replicas (lt $replicas (dig "spec" "replicas" 0 $running | int)) }}
# Moves the data off the surplus nodes. If that fails, the upgrade fails and no pod is removed.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (list . "-shrink") | nindent 2 }}
  {{- include "cairn.beforeUpgrade" 0 | nindent 2 }}
spec:
  backoffLimit: 2
  template:
    {{- include "cairn.adminPod" (list . (list "cairn-kubernetes" "shrink" (toString $replicas))) | nindent 4 }}
{{- end }}

{{- if (.Values.standby).source }}
{{- $arguments := list "cairn-kubernetes" "standby" "follow" .Values.standby.source }}
{{- with .Values.standby.delay }}
{{- $arguments = concat $arguments (list "--delay" .) }}
{{- end }}
{{- if hasPrefix "s3://" .Values.standby.source }}
{{- $arguments = concat $arguments (list "--endpoint" .Values.backup.endpoint "--region" (.Values.backup.region | default "us-east-1")) }}
{{- end }}
{{- if .Values.backup.keySecret }}
{{- $arguments = concat $arguments (list "--key" "file:/etc/cairn/backup-key/key") }}
{{- end }}
{{- $pod := include "cairn.adminPod" (list . $arguments) }}
# Makes the cluster a standby, whose nodes then follow the archive. A Job cannot be changed, so its name
# depends on its contents.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (list . (print "-standby-" (sha256sum $pod | trunc 8))) | nindent 2 }}
spec:
  backoffLimit: 6
  template:
    {{- $pod | nindent 4 }}
{{- end }}

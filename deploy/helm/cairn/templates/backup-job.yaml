{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cairn.name" .) }}
{{- $arguments := list }}
{{- with .Values.backup }}
{{- if .destination }}
{{- $arguments = concat (list "schedule" .destination "--reset" "--every" .every "--keep" .keep) .extraArgs }}
{{- if hasPrefix "s3://" .destination }}
{{- $arguments = concat $arguments (list "--endpoint" .endpoint "--region" (.region | default "us-east-1")) }}
{{- end }}
{{- if or .continuous .withIndexes }}
{{- $arguments = append $arguments "--continuous" }}
{{- end }}
{{- if .withIndexes }}
{{- $arguments = append $arguments "--with-indexes" }}
{{- end }}
{{- if .keySecret }}
{{- $arguments = concat $arguments (list "--key" "file:/etc/cairn/backup-key/key") }}
{{- end }}
{{- else if dig "metadata" "annotations" "cairn/backup-destination" "" $running }}
{{- $arguments = list "unschedule" }}
{{- end }}
{{- end }}
{{- if $arguments }}
{{- $pod := include "cairn.adminPod" (list . (concat (list "cairn-kubernetes" "backup") $arguments)) }}
# Stores the schedule in the cluster, whose nodes take the backups. A Job cannot be changed, so its name
# depends on its contents.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (list . (print "-schedule-" (sha256sum $pod | trunc 8))) | nindent 2 }}
spec:
  backoffLimit: 6
  template:
    {{- $pod | nindent 4 }}
{{- end }}

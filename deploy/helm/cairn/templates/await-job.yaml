{{- $name := include "cairn.name" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $pods := min .Values.replicas (dig "spec" "replicas" 0 $running) | int }}
{{- if and (include "cairn.restartsPods" .) (ge $pods 3) (dig "upgrade" "awaitPods" true .Values.AsMap) }}
{{- $command := list "bash" "-c" (.Files.Get "files/await_pods.sh") "await_pods.sh" }}
{{- range until $pods }}
{{- $command = append $command (printf "%s-%d.%s" $name . (include "cairn.podDomain" $)) }}
{{- end }}
# Holds back an upgrade that restarts the pods while one of them is down. It runs after the shrink Job.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (list . "-await") | nindent 2 }}
  {{- include "cairn.beforeUpgrade" 1 | nindent 2 }}
spec:
  backoffLimit: 2
  template:
    {{- include "cairn.jobPod" (list . $command) | nindent 4 }}
{{- end }}

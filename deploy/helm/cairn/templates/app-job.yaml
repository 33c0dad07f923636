{{- with and (not (.Values.standby).source) (.Values.app).username }}
{{- $pod := include "cairn.adminPod" (list $ (list "bash" "-c" ($.Files.Get "files/declare_app.sh") "declare_app.sh" .)) | fromYaml }}
{{- $container := first $pod.spec.containers }}
{{- $source := dict "secretKeyRef" (dict "name" (include "cairn.appSecret" $) "key" "password") }}
{{- $_ := set $container "env" (append $container.env (dict "name" "APP_PASSWORD" "valueFrom" $source)) }}
{{- $version := $.Values.app.passwordVersion | default "" }}
{{- if $.Values.app.existingSecret }}
{{- $version = list $version (lookup "v1" "Secret" $.Release.Namespace $.Values.app.existingSecret | dig "metadata" "resourceVersion" "") }}
{{- else }}
{{- $version = list $version (include "cairn.appPassword" $) }}
{{- end }}
# Creates the application's role and database. A Job runs once, so its name depends on its contents and the password.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (list $ (print "-app-" (list $pod $version | toJson | sha256sum | trunc 8))) | nindent 2 }}
spec:
  backoffLimit: 6
  template: {{ toJson $pod }}
{{- end }}

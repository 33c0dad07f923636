{{- /* The Job lacks the node's volumes, so it cannot check the settings that read other files. */}}
{{- $settings := omit (.Values.settings | default dict) "include" "include_dir" "include_if_exists" "token_file" }}
{{- $variables := list }}
{{- range .Values.extraEnv }}
{{- if and (hasPrefix "CAIRN_SET_" .name) .value (not (contains "$(" (toString .value))) }}
{{- $variables = append $variables . }}
{{- end }}
{{- end }}
{{- if and (or $settings $variables) (include "cairn.restartsPods" .) }}
{{- $command := list "cairnd" "config" "check" "/etc/cairn/settings/cairn.conf" "--join" (include "cairn.founders" (list . 7500)) }}
{{- $pod := include "cairn.jobPod" (list . $command) | fromYaml }}
{{- $annotation := dict "cairn/settings" (include "cairn.settings" $settings) }}
{{- $_ := set $pod.metadata "annotations" (merge $annotation ($pod.metadata.annotations | default dict)) }}
{{- $_ := set $pod.spec "volumes" (list (include "cairn.settingsVolume" . | fromYaml)) }}
{{- $container := first $pod.spec.containers }}
{{- $_ := set $container "env" (concat $container.env $variables) }}
{{- $_ := set $container "volumeMounts" (list (dict "name" "settings" "mountPath" "/etc/cairn/settings" "readOnly" true)) }}
# Stops an upgrade whose image refuses its settings, before any other Job has changed the cluster.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (list . "-check") | nindent 2 }}
  {{- include "cairn.beforeUpgrade" -1 | nindent 2 }}
spec:
  backoffLimit: 0
  template: {{ toJson $pod }}
{{- end }}

{{- define "cairn.name" -}}
{{ .Release.Name }}{{ if not (contains "cairn" .Release.Name) }}-cairn{{ end }}
{{- end }}

{{/* Is not empty if the Service has the HTTP port. By default, that port stays inside Kubernetes. */}}
{{- define "cairn.publishesHttp" -}}
{{ if dig "publishHttp" (eq .Values.service.type "ClusterIP") .Values.service }}true{{ end }}
{{- end }}

{{- define "cairn.labels" -}}
app.kubernetes.io/name: cairn
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Selects the nodes' pods, and not those of Jobs. */}}
{{- define "cairn.selector" -}}
app.kubernetes.io/name: cairn
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/component: node
{{- end }}

{{/* The metadata of an object. The arguments are the root context and the suffix of the name. */}}
{{- define "cairn.metadata" -}}
name: {{ include "cairn.name" (first .) }}{{ last . }}
namespace: {{ quote (first .).Release.Namespace }}
labels:
  {{- include "cairn.labels" (first .) | nindent 2 }}
{{- end }}

{{- define "cairn.host" -}}
{{ include "cairn.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "cairn.podDomain" -}}
{{ include "cairn.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The comma-separated names under which clients reach any node. */}}
{{- define "cairn.clientNames" -}}
{{- $name := include "cairn.name" . }}
{{- $qualified := printf "%s.%s" $name .Release.Namespace }}
{{- concat (list $name $qualified (print $qualified ".svc") (include "cairn.host" .)) .Values.tls.names | join "," }}
{{- end }}

{{/*
The addresses of the pods that form the cluster. The arguments are the root context and a port. The list
is the same for three and more replicas, so that scaling restarts no pod.
*/}}
{{- define "cairn.founders" -}}
{{- $root := first . }}
{{- range $i := until (eq (int $root.Values.replicas) 1 | ternary 1 3) }}
{{- if $i }},{{ end }}{{ include "cairn.name" $root }}-{{ $i }}.{{ include "cairn.podDomain" $root }}:{{ last $ }}
{{- end }}
{{- end }}

{{- define "cairn.authSecret" -}}
{{ .Values.auth.existingSecret | default (print (include "cairn.name" .) "-auth") }}
{{- end }}

{{- define "cairn.appSecret" -}}
{{ .Values.app.existingSecret | default (print (include "cairn.name" .) "-app") }}
{{- end }}

{{/* The password in the chart's own Secret for the application. All calls of one rendering agree. */}}
{{- define "cairn.appPassword" -}}
{{- if not .Values.app.generatedPassword }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "cairn.appSecret" .)).data | default dict }}
{{- $_ := set .Values.app "generatedPassword" (get $old "password" | b64dec | default (randAlphaNum 32)) }}
{{- end }}
{{- .Values.app.generatedPassword }}
{{- end }}

{{- define "cairn.generatesCA" -}}
{{ if not (or .Values.tls.existingSecret .Values.tls.certManager.enabled) }}true{{ end }}
{{- end }}

{{- define "cairn.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "cairn.name" .) (ternary "-tls" "-ca" .Values.tls.certManager.enabled)) }}
{{- end }}

{{/* What the pods of the StatefulSet and of the Jobs have in common. */}}
{{- define "cairn.pod" -}}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "cairn.container" -}}
name: cairn
image: "{{ .Values.image.repository }}:{{ toJson .Values.image.tag | trimAll "\"" }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The pod template of a Job. The arguments are the root context and the command. It ends within `env`. */}}
{{- define "cairn.jobPod" -}}
{{- $command := last . }}
{{- with first . -}}
metadata:
  labels: {{ merge (include "cairn.labels" . | fromYaml) (omit (.Values.podLabels | default dict) "app.kubernetes.io/component") | toJson }}
  {{- with merge (dict) (.Values.jobPodAnnotations | default dict) (.Values.podAnnotations | default dict) }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- include "cairn.pod" . | nindent 2 }}
  restartPolicy: Never
  automountServiceAccountToken: false
  containers:
    - {{ include "cairn.container" . | indent 6 | trim }}
      command: {{ toJson $command }}
      resources:
        requests: {cpu: 10m, memory: 32Mi}
        limits: {memory: 256Mi}
      env:
        - {name: STATEFUL_SET, value: {{ include "cairn.name" . }}}
{{- end }}
{{- end }}

{{/* The same for a Job that logs in as the superuser. */}}
{{- define "cairn.adminPod" -}}
{{ include "cairn.jobPod" . }}
{{- with first . }}
        - {name: CAIRN_URL, value: {{ include "cairn.founders" (list . 7480) | quote }}}
        - {name: CAIRN_SHUTDOWN_DELAY, value: {{ quote .Values.shutdownDelaySeconds }}}
        - {name: PGSSLMODE, value: verify-full}
        - {name: PGSSLROOTCERT, value: /etc/cairn/certs/ca.crt}
        - {name: PGUSER, value: {{ quote .Values.auth.username }}}
        - name: PGPASSWORD
          valueFrom: {secretKeyRef: {name: {{ include "cairn.authSecret" . }}, key: password}}
      volumeMounts:
        - {name: certs, mountPath: /etc/cairn/certs, readOnly: true}
  volumes:
    - name: certs
      secret:
        secretName: {{ include "cairn.tlsSecret" . }}
        items: [{key: ca.crt, path: ca.crt}]
{{- end }}
{{- end }}

{{/* The annotations of a hook that runs before an upgrade. The argument is its place in their order. */}}
{{- define "cairn.beforeUpgrade" -}}
annotations:
  helm.sh/hook: pre-upgrade
  helm.sh/hook-weight: {{ quote . }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{/* Is not empty if this revision replaces the pods of the running one. */}}
{{- define "cairn.restartsPods" -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "cairn.name" .) }}
{{- if ne (include "cairn.nodePod" . | sha256sum) (dig "metadata" "annotations" "cairn/pod" "" $running) }}true{{ end }}
{{- end }}

{{/* The bytes in a quantity such as 1.5Gi. Kubernetes rewrites a quantity with a fraction in a smaller unit. */}}
{{- define "cairn.bytes" -}}
{{- $units := dict "m" 0.001 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15
    "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[a-zA-Z]*$" .)) | ceil | int64 }}
{{- end }}

{{/* A Secret's connection strings. The arguments are the root context, the role, its password and the database. */}}
{{- define "cairn.uris" -}}
{{- $uri := printf "postgresql://%s:%s@%s:%d/%s" (urlquery (index . 1)) (urlquery (index . 2))
    (include "cairn.host" (first .)) (int (first .).Values.service.port) (urlquery (last .)) | replace "+" "%20" -}}
uri: {{ print $uri "?sslmode=require" | b64enc }}
verified-uri: {{ print $uri "?sslmode=verify-full" | b64enc }}
{{- end }}

{{/* The settings file for a map of settings. toJson keeps large numbers out of scientific notation. */}}
{{- define "cairn.settings" -}}
{{- range $name, $value := . }}
{{- $text := kindIs "string" $value | ternary (toString $value) (toJson $value) | trimSuffix "\n" }}
{{- if contains "\n" $text }}{{ fail (printf "settings.%s cannot contain a line break." $name) }}{{ end -}}
{{ $name }} = '{{ $text | replace "'" "''" }}'
{{ end }}
{{- end }}

{{/* A pod reads the settings file from its own annotation, so an upgrade cannot change it for an older pod. */}}
{{- define "cairn.settingsVolume" -}}
{name: settings, downwardAPI: {items: [{path: cairn.conf, fieldRef: {fieldPath: "metadata.annotations['cairn/settings']"}}]}}
{{- end }}

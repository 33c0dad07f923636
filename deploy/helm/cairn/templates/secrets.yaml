{{- /* Generated values are read back at each upgrade. Like the volumes, they outlive the release. */}}
{{- $ca := dict }}
{{- if include "cairn.generatesCA" . }}
{{- $ca = (lookup "v1" "Secret" .Release.Namespace (include "cairn.tlsSecret" .)).data }}
{{- if not $ca }}
{{- $new := genCAWithKey "Cairn CA" 3650 (genPrivateKey "ecdsa") }}
{{- $ca = dict "ca.crt" (b64enc $new.Cert) "ca.key" (b64enc $new.Key) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "cairn.metadata" (list . "-ca") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data: {{ toJson $ca }}
{{- end }}
{{- if not .Values.auth.existingSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "cairn.authSecret" .)).data | default dict }}
{{- $password := get $old "password" | b64dec | default (randAlphaNum 32) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "cairn.metadata" (list . "-auth") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  username: {{ b64enc .Values.auth.username | quote }}
  password: {{ b64enc $password | quote }}
  {{- include "cairn.uris" (list . .Values.auth.username $password .Values.auth.database) | nindent 2 }}
  monitor-username: {{ b64enc "monitor" }}
  monitor-password: {{ get $old "monitor-password" | default (randAlphaNum 32 | b64enc) | quote }}
  {{- with get $ca "ca.crt" }}
  ca.crt: {{ . }}
  {{- end }}
{{- end }}
{{- if and (.Values.app).username (not (.Values.app).existingSecret) }}
{{- $password := include "cairn.appPassword" . }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "cairn.metadata" (list . "-app") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  username: {{ b64enc .Values.app.username | quote }}
  password: {{ b64enc $password | quote }}
  {{- include "cairn.uris" (list . .Values.app.username $password .Values.app.username) | nindent 2 }}
  {{- with get $ca "ca.crt" }}
  ca.crt: {{ . }}
  {{- end }}
{{- end }}

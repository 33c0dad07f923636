{{/* The pod template of the StatefulSet. */}}
{{- define "cairn.nodePod" -}}
{{- $name := include "cairn.name" . -}}
{{- $annotations := dict "cairn/settings" (include "cairn.settings" .Values.settings) -}}
{{- /* A cloud's webhook reads the annotations of the ServiceAccount only when a pod is created. */ -}}
{{- with (.Values.serviceAccount).annotations }}{{ $_ := set $annotations "cairn/service-account" (toJson . | sha256sum) }}{{ end -}}
metadata:
  labels: {{ merge (include "cairn.selector" . | fromYaml) .Values.podLabels | toJson }}
  annotations: {{ merge $annotations .Values.podAnnotations | toJson }}
spec:
  {{- include "cairn.pod" . | nindent 2 }}
  serviceAccountName: {{ $name }}
  terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
  {{- $nodes := dict "matchLabels" (include "cairn.selector" . | fromYaml) }}
  {{- $machine := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $nodes }}
  topologySpreadConstraints:
    - topologyKey: {{ quote .Values.zones.label }}
      maxSkew: 1
      whenUnsatisfiable: {{ eq .Values.spread "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
      labelSelector: {{ toJson $nodes }}
    {{- with .Values.zones.regionLabel }}
    {{- /* This is never required, because a machine without the label would then get no pod. */}}
    - {topologyKey: {{ quote . }}, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {{ toJson $nodes }}}
    {{- end }}
  affinity:
    podAntiAffinity:
      {{- if eq .Values.spread "required" }}
      requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $machine }}]
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $machine }}}]
      {{- end }}
  containers:
    - {{ include "cairn.container" . | indent 6 | trim }}
      command: [cairn-kubernetes, start]
      lifecycle:
        preStop: {exec: {command: [cairn-kubernetes, pre-stop]}}
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        - {name: POD_REVISION, valueFrom: {fieldRef: {fieldPath: "metadata.labels['controller-revision-hash']"}}}
        - {name: MIN_READY_SECONDS, value: {{ quote .Values.minReadySeconds }}}
        {{- if .Values.zones.tellNodes }}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: ZONE_LABEL, value: {{ quote .Values.zones.label }}}
        - {name: REGION_LABEL, value: {{ .Values.zones.regionLabel | default "" | quote }}}
        {{- end }}
        - {name: CAIRN_STORE, value: /var/lib/cairn/store}
        - {name: CAIRN_SETTINGS, value: /etc/cairn/settings/cairn.conf}
        - {name: CAIRN_ADVERTISE_HOST, value: "$(POD_NAME).{{ include "cairn.podDomain" . }}"}
        - {name: CAIRN_JOIN, value: {{ include "cairn.founders" (list . 7500) | quote }}}
        - {name: CAIRN_CERTS, value: /etc/cairn/certs}
        {{- if include "cairn.generatesCA" . }}
        - {name: CAIRN_NAMES, value: {{ include "cairn.clientNames" . | quote }}}
        {{- end }}
        - {name: CAIRN_ON_REMOVAL, value: rejoin}
        - {name: CAIRN_SHUTDOWN_DELAY, value: {{ quote .Values.shutdownDelaySeconds }}}
        - {name: POSTGRES_USER, value: {{ quote .Values.auth.username }}}
        - {name: POSTGRES_DB, value: {{ quote .Values.auth.database }}}
        - {name: POSTGRES_PASSWORD_FILE, value: /etc/cairn/auth/password}
        - {name: CAIRN_MONITOR_PASSWORD_FILE, value: /etc/cairn/auth/monitor-password}
        {{- range $variable, $value := dict
            "CAIRN_STORE_KEY" (and .Values.storeKeySecret "file:/etc/cairn/store-key/key")
            "CAIRN_RESTORE_KEY" (and .Values.backup.keySecret "file:/etc/cairn/backup-key/key")
            "CAIRN_RESTORE_FROM" .Values.init.restoreFrom
            "CAIRN_RESTORE_AS_OF" .Values.init.restoreAsOf
            "CAIRN_PROXY_FROM" (join "," (.Values.service.proxyFrom | default list))
            "AWS_SHARED_CREDENTIALS_FILE" (and .Values.backup.credentialsFileSecret "/etc/cairn/bucket/credentials")
            "AWS_ENDPOINT_URL" .Values.backup.endpoint
            "AWS_REGION" .Values.backup.region }}
        {{- if $value }}
        - {name: {{ $variable }}, value: {{ quote $value }}}
        {{- end }}
        {{- end }}
        {{- range .Values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
      {{- with .Values.backup.credentialsSecret }}
      envFrom: [{secretRef: {name: {{ quote . }}}}]
      {{- end }}
      ports:
        - {name: sql, containerPort: 7432}
        - {name: rpc, containerPort: 7500}
        - {name: http, containerPort: 7480}
      readinessProbe:
        httpGet: {path: /ready, port: http}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 3
      # /health does not depend on a quorum, which a restart would not bring back.
      livenessProbe:
        httpGet: {path: /health, port: http}
        periodSeconds: 10
        timeoutSeconds: 10
        failureThreshold: 9
        terminationGracePeriodSeconds: 30
      resources: {{ toJson .Values.resources }}
      {{- $secrets := dict "certs" (include "cairn.tlsSecret" .) "auth" (include "cairn.authSecret" .) }}
      {{- with .Values.storeKeySecret }}{{ $_ := set $secrets "store-key" . }}{{ end }}
      {{- with .Values.backup.keySecret }}{{ $_ := set $secrets "backup-key" . }}{{ end }}
      {{- with .Values.backup.credentialsFileSecret }}{{ $_ := set $secrets "bucket" . }}{{ end }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/cairn}
        - {name: tmp, mountPath: /tmp}
        - {name: settings, mountPath: /etc/cairn/settings, readOnly: true}
        - {name: init, mountPath: /docker-entrypoint-initdb.d, readOnly: true}
        {{- range $volume, $_ := $secrets }}
        - {name: {{ $volume }}, mountPath: /etc/cairn/{{ $volume }}, readOnly: true}
        {{- end }}
        {{- if .Values.backup.existingClaim }}
        - {name: backups, mountPath: /backups}
        {{- end }}
        {{- range .Values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    - {name: tmp, emptyDir: {}}
    - {{ include "cairn.settingsVolume" . }}
    - {name: init, configMap: {name: {{ $name }}-init}}
    {{- range $volume, $secret := $secrets }}
    - {name: {{ $volume }}, secret: {secretName: {{ quote $secret }}, defaultMode: 288}} # 0440
    {{- end }}
    {{- with .Values.backup.existingClaim }}
    - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
    {{- end }}
    {{- range .Values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{- /* Refuses the combinations of values that values.schema.json cannot explain. It creates no object. */}}
{{- $name := include "cairn.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if eq $replicas 2 }}
{{- fail "replicas cannot be 2, because two nodes tolerate no failure. Use 1, or 3 and more." }}
{{- end }}
{{- if and $running $replicas }}
{{- $before := int $running.spec.replicas }}
{{- $members := $before | default (dig "annotations" "cairn/members" "0" $running.metadata | int) }}
{{- if and (eq $replicas 1) (gt $members 1) }}
{{- fail "A cluster cannot shrink below three nodes. Restore a backup into a new release instead." }}
{{- end }}
{{- if and (not $before) (lt $replicas $members) }}
{{- fail (printf "The cluster was stopped with %d nodes. Start all of them before you reduce replicas." $members) }}
{{- end }}
{{- end }}
{{- if or (gt (len $name) 45) (gt (len (printf "%s-999.%s:7500" $name (include "cairn.podDomain" .))) 119) }}
{{- fail "The names of the release and the namespace are too long: a pod's address can have 119 characters." }}
{{- end }}
{{- if has .Values.auth.username (list "cairn" "monitor") }}
{{- fail "auth.username cannot be cairn or monitor, which the pods and Prometheus use." }}
{{- end }}
{{- if has (.Values.app).username (list "cairn" "monitor" "postgres" .Values.auth.username .Values.auth.database) }}
{{- fail "app.username cannot be cairn, monitor, postgres, auth.username or auth.database. It names a new role and its database." }}
{{- end }}
{{- if and (.Values.app).existingSecret (not (.Values.app).username) }}
{{- fail "app.existingSecret needs app.username." }}
{{- end }}
{{- if and .Values.tls.existingSecret (or .Values.tls.certManager.enabled .Values.tls.names) }}
{{- fail "tls.existingSecret cannot be combined with tls.certManager or tls.names." }}
{{- end }}
{{- if le (int .Values.terminationGracePeriodSeconds) (int .Values.shutdownDelaySeconds) }}
{{- fail "terminationGracePeriodSeconds must be greater than shutdownDelaySeconds." }}
{{- end }}
{{- range compact (list .Values.backup.destination .Values.init.restoreFrom (.Values.standby).source) }}
{{- if and (hasPrefix "s3://" .) (not $.Values.backup.endpoint) }}
{{- fail (printf "%s needs backup.endpoint." .) }}
{{- end }}
{{- if and (hasPrefix "/" .) (not (and (hasPrefix "/backups/" .) $.Values.backup.existingClaim)) }}
{{- fail (printf "The directory %s must be below /backups, and needs backup.existingClaim." .) }}
{{- end }}
{{- end }}
{{- if and .Values.storeKeySecret .Values.backup.destination (not .Values.backup.keySecret) }}
{{- fail "The backups of a cluster with storeKeySecret need backup.keySecret." }}
{{- end }}
{{- if and .Values.backup.credentialsSecret .Values.backup.credentialsFileSecret }}
{{- fail "backup.credentialsSecret cannot be combined with backup.credentialsFileSecret." }}
{{- end }}
{{- if and .Values.init.restoreFrom (eq .Values.init.restoreFrom .Values.backup.destination) }}
{{- fail "A restored cluster needs a backup.destination of its own, which differs from init.restoreFrom." }}
{{- end }}
{{- if and .Values.init.restoreAsOf (not .Values.init.restoreFrom) }}
{{- fail "init.restoreAsOf needs init.restoreFrom." }}
{{- end }}
{{- with (.Values.standby).source }}
{{- if eq . $.Values.backup.destination }}
{{- fail "A standby needs a backup.destination of its own, which differs from standby.source." }}
{{- end }}
{{- if or $.Values.init.restoreFrom $.Values.init.scripts }}
{{- fail "A standby starts empty, so standby.source cannot be combined with init.restoreFrom or init.scripts." }}
{{- end }}
{{- if not $.Values.auth.existingSecret }}
{{- fail "standby.source needs auth.existingSecret with the primary's passwords, which the standby receives." }}
{{- end }}
{{- end }}
{{- if and (.Values.standby).delay (not (.Values.standby).source) }}
{{- fail "standby.delay needs standby.source." }}
{{- end }}
{{- if and (.Values.app).username (not (.Values.app).existingSecret) }}
{{- /* The upgrade that removes standby.source after a promotion still finds the standby's Job. */}}
{{- $isStandby := (.Values.standby).source }}
{{- range and $running (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- if regexMatch (printf "^%s-standby-[0-9a-f]{8}$" $name) .metadata.name }}{{ $isStandby = true }}{{ end }}
{{- end }}
{{- if $isStandby }}
{{- fail "A standby with app.username needs app.existingSecret with the application's current password, which a generated one would replace." }}
{{- end }}
{{- end }}

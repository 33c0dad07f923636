{{- $name := include "cairn.name" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "cairn.metadata" (list . "") | nindent 2 }}
  annotations:
    # The next upgrade reads these. A stopped cluster keeps its number of members.
    cairn/members: {{ coalesce .Values.replicas (dig "spec" "replicas" 0 $running) (dig "metadata" "annotations" "cairn/members" "0" $running) | quote }}
    cairn/backup-destination: {{ quote .Values.backup.destination }}
    cairn/pod: {{ include "cairn.nodePod" . | sha256sum | quote }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # No node is ready until the first three have met. With this policy, an update does not wait for pods
  # that are down, so the await Job and the preStop hook do.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels:
      {{- include "cairn.selector" . | nindent 6 }}
  template:
    {{- include "cairn.nodePod" . | nindent 4 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.storage.size }}}}
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}

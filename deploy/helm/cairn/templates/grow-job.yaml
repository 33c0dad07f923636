{{- $name := include "cairn.name" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $wanted := include "cairn.bytes" .Values.storage.size | int64 }}
{{- range dig "spec" "volumeClaimTemplates" list $running }}
{{- $size := .spec.resources.requests.storage }}
{{- $before := include "cairn.bytes" $size | int64 }}
{{- if lt $wanted $before }}
{{- fail (printf "storage.size cannot be less than %s, because Kubernetes cannot shrink a volume." $size) }}
{{- else if gt $wanted $before }}
{{- $claims := list }}
{{- range (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace "").items }}
{{- if and (regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name)
    (lt (include "cairn.bytes" .spec.resources.requests.storage | int64) $wanted) }}
{{- $claims = append $claims .metadata.name }}
{{- end }}
{{- end }}
{{- $command := concat (list "bash" "-c" ($.Files.Get "files/grow_volumes.sh") "grow_volumes.sh" $.Values.storage.size) $claims }}
{{- $pod := include "cairn.jobPod" (list $ $command) | fromYaml }}
{{- $_ := set $pod.spec "serviceAccountName" (print $name "-grow") }}
{{- $_ := set $pod.spec "automountServiceAccountToken" true }}
# These objects exist only during an upgrade that enlarges the volumes.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "cairn.metadata" (list $ "-grow") | nindent 2 }}
  {{- include "cairn.beforeUpgrade" 2 | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "cairn.metadata" (list $ "-grow") | nindent 2 }}
  {{- include "cairn.beforeUpgrade" 2 | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get, delete]}
  {{- if $claims }}
  - {apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: {{ toJson $claims }}, verbs: [patch]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "cairn.metadata" (list $ "-grow") | nindent 2 }}
  {{- include "cairn.beforeUpgrade" 3 | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-grow}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-grow, namespace: {{ quote $.Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "cairn.metadata" (list $ "-grow") | nindent 2 }}
  {{- include "cairn.beforeUpgrade" 4 | nindent 2 }}
spec:
  backoffLimit: 0
  template: {{ toJson $pod }}
{{- end }}
{{- end }}

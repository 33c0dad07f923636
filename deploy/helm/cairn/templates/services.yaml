apiVersion: v1
kind: Service
metadata:
  {{- include "cairn.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "cairn.selector" . | nindent 4 }}
  ports:
    - {name: sql, port: {{ .Values.service.port }}, targetPort: sql}
    {{- if include "cairn.publishesHttp" . }}
    - {name: http, port: 7480, targetPort: http}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "cairn.metadata" (list . "-nodes") | nindent 2 }}
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  # The nodes must find each other before they are ready, and while they leave.
  publishNotReadyAddresses: true
  selector:
    {{- include "cairn.selector" . | nindent 4 }}
  ports:
    - {name: sql, port: 7432}
    - {name: rpc, port: 7500}
    - {name: http, port: 7480}

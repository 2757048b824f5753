{{- if .Values.metrics.enabled }}
# Every member knows how all members are, so Prometheus asks only the archive.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "syncline.name" . }}-metrics
  labels: {{- include "syncline.archive" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "syncline.archive" . | nindent 4 }}
  ports:
    - {name: http, port: 7441}
{{- if .Values.metrics.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "syncline.name" . }}
spec:
  jobLabel: app.kubernetes.io/name # the alert rules ask for job="syncline"
  selector:
    matchLabels: {{- include "syncline.archive" . | nindent 6 }}
  endpoints:
    - port: http
      authorization:
        credentials: {name: {{ .Values.secret | quote }}, key: http-token}
{{- end }}
{{- end }}

{{/* The start of the name of every object. */}}
{{- define "syncline.name" -}}
{{ .Release.Name | trunc 40 | trimSuffix "-" }}
{{- end }}

{{/* The label of all members. It is none of the usual ones, which your pods have already. */}}
{{- define "syncline.member" -}}
syncline/farm: {{ include "syncline.name" . | quote }}
{{- end }}

{{- define "syncline.archive" -}}
app.kubernetes.io/name: syncline
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "syncline.secretVolume" -}}
- name: syncline-secret
  secret:
    secretName: {{ .Values.secret | quote }}
{{- end }}

{{/* A node's container, without resources and startup probe. It ends with the list `env`. */}}
{{- define "syncline.container" -}}
name: syncline
image: {{ required "set image to the name of Syncline's image in your registry" .Values.image | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
securityContext:
  runAsUser: {{ int .Values.user }}
  runAsGroup: {{ int .Values.group }}
  runAsNonRoot: true
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
volumeMounts:
  - {name: syncline-data, mountPath: /data}
  - {name: syncline-secret, mountPath: /etc/syncline, readOnly: true}
readinessProbe:
  exec: {command: [syncline, ready]}
  periodSeconds: {{ .Values.probeSeconds }}
  timeoutSeconds: {{ .Values.probeTimeoutSeconds }}
  failureThreshold: 2
{{- /* Only a node that does not answer is restarted. A restart would not fix a full disk. */}}
livenessProbe:
  exec: {command: [syncline, status]}
  periodSeconds: 60
  timeoutSeconds: {{ mul 3 .Values.probeTimeoutSeconds }}
env:
  - {name: SYNCLINE_KEY_FILE, value: /etc/syncline/key}
  - {name: SYNCLINE_DISCOVER, value: {{ include "syncline.name" . }}-members}
{{- end }}

{{/* A startup probe's timing. */}}
{{- define "syncline.patience" -}}
periodSeconds: {{ .Values.probeSeconds }}
timeoutSeconds: {{ .Values.probeTimeoutSeconds }}
failureThreshold: {{ div .Values.fillSeconds .Values.probeSeconds | add1 }}
{{- end }}

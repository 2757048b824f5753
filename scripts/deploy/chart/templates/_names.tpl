{{/* The start of the name of every object. */}}
{{- define "syncline.name" -}}
{{ .Release.Name | trunc 40 | trimSuffix "-" }}
{{- end }}

{{/* Not empty in the mode daemonSet. */}}
{{- define "syncline.perMachine" -}}
{{ if eq (toString .Values.mode) "daemonSet" }}true{{ end }}
{{- end }}

{{/* The label of all members. It is none of the usual ones, which your pods have already. */}}
{{- define "syncline.member" -}}
syncline/farm: {{ include "syncline.name" . | quote }}
{{- end }}

{{- define "syncline.archive" -}}
app.kubernetes.io/name: syncline
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "syncline.machine" -}}
app.kubernetes.io/name: syncline-machine
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "syncline.siteNamespace" -}}
{{ (.Values.daemonSet).siteNamespace | default .Release.Namespace }}
{{- end }}

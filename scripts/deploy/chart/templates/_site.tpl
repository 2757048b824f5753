{{/* The strategic merge patch for your Deployment. */}}
{{- define "syncline.patch" -}}
{{- $perMachine := include "syncline.perMachine" . -}}
{{- $sidecar := ternary "syncline.sidecar" "syncline.relay" (not $perMachine) -}}
{{- $grace := add .Values.applicationGraceSeconds .Values.handOverSeconds 5 -}}
spec:
  template:
    {{- if not $perMachine }}
    metadata:
      labels: {{- include "syncline.member" . | nindent 8 }}
      annotations:
        # An emptyDir would block every scale-down, although the sidecar hands its files over.
        {{- $yours := .Values.sidecar.safeToEvictVolumes | default list }}
        {{- $volumes := prepend $yours "syncline-data" | join "," }}
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: {{ quote $volumes }}
    {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ $grace }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      initContainers:
        - {{- include $sidecar . | nindent 10 }}
          # A sidecar: it starts before the application, and stops after it.
          restartPolicy: Always
      containers:
        - name: {{ .Values.sidecar.container | quote }}
          # The application sees the folders, but neither the node's keys nor the history.
          volumeMounts:
            - name: syncline-data
              subPath: uploads
              mountPath: {{ .Values.sidecar.mountPath | quote }}
            {{- range .Values.moreFolders }}
            - name: syncline-data
              subPath: {{ .name | quote }}
              mountPath: {{ .mountPath | quote }}
            {{- end }}
      volumes:
        - name: syncline-data
        {{- if $perMachine }}
          persistentVolumeClaim: {claimName: {{ include "syncline.name" . }}-site}
        {{- else }}
          {{- toYaml .Values.sidecar.volume | nindent 10 }}
        {{- include "syncline.secretVolume" . | nindent 8 }}
        {{- end }}
{{- end }}

{{/* A node of the pod's own. */}}
{{- define "syncline.sidecar" -}}
{{ include "syncline.container" . }}
env:
  {{- include "syncline.variables" (list . "/data") | nindent 2 }}
  - {name: SYNCLINE_GRACE_S, value: {{ .Values.handOverSeconds | quote }}}
# The application starts when this pod has all files.
startupProbe:
  exec: {command: [syncline, ready]}
  {{- include "syncline.patience" . | nindent 2 }}
resources: {{- toYaml .Values.sidecar.resources | nindent 2 }}
{{- end }}

{{/* Stands in for the machine's node at 127.0.0.1:7441. It has no key. */}}
{{- define "syncline.relay" -}}
name: syncline
{{ include "syncline.image" . }}
{{ include "syncline.restricted" . }}
command:
  - synclined
  - relay
  - /data/.run/http.sock
  - --hold={{ int .Values.daemonSet.holdSeconds }}
  - --grace={{ int .Values.handOverSeconds }}
volumeMounts:
  - {name: syncline-data, mountPath: /data, readOnly: true}
# The application starts when this machine has all files.
startupProbe:
  httpGet: {path: /readyz, port: 7441}
  {{- include "syncline.patience" . | nindent 2 }}
# The pod stays in service for as long as an update of the node may take.
readinessProbe:
  httpGet: {path: /readyz, port: 7441}
  periodSeconds: {{ .Values.probeSeconds }}
  timeoutSeconds: {{ .Values.probeTimeoutSeconds }}
  {{- $update := add .Values.handOverSeconds .Values.daemonSet.holdSeconds }}
  failureThreshold: {{ div $update .Values.probeSeconds | add 2 }}
resources: {{- toYaml .Values.daemonSet.relayResources | nindent 2 }}
{{- end }}

{{/* For `kubectl run move-in --overrides`: a pod with the archive's volume and the right user. */}}
{{- define "syncline.moveIn" -}}
{{- $pod := printf "%s-archive-0" (include "syncline.name" .) -}}
spec:
  {{- include "syncline.pod" . | nindent 2 }}
  # Only pods of one machine can share the volume.
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {statefulset.kubernetes.io/pod-name: {{ $pod }}}
  tolerations: {{- toYaml .Values.archive.tolerations | nindent 4 }}
  containers:
    - name: move-in
      {{- include "syncline.restricted" . | nindent 6 }}
      volumeMounts:
        - {name: data, mountPath: /data}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: syncline-data-{{ $pod }}}
{{- end }}

{{- if include "syncline.perMachine" . }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "syncline.name" . }}-machine
  labels: {{- include "syncline.machine" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "syncline.machine" . | nindent 6 }}
  # The new pod takes over the home, so the old one must have ended.
  updateStrategy:
    rollingUpdate: {maxUnavailable: 1, maxSurge: 0}
  template:
    metadata:
      labels:
        {{- include "syncline.machine" . | nindent 8 }}
        {{- include "syncline.member" . | nindent 8 }}
      annotations:
        # Otherwise a scale-down stops Syncline while the site's pods are still writing.
        cluster-autoscaler.kubernetes.io/enable-ds-eviction: "false"
    spec:
      {{- include "syncline.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ add .Values.handOverSeconds 5 }}
      nodeSelector: {{- toYaml .Values.daemonSet.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.daemonSet.tolerations | nindent 8 }}
      priorityClassName: {{ .Values.daemonSet.priorityClassName | quote }}
      {{- if .Values.daemonSet.makeDirectory }}
      initContainers:
        - name: make-directory
          {{- include "syncline.image" . | nindent 10 }}
          command:
            - synclined
            - make-directories
            - --user={{ int .Values.user }}
            - --group={{ int .Values.group }}
            - /data
            - /data/site
          securityContext:
            runAsUser: 0
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL], add: [CHOWN, DAC_OVERRIDE]}
            seccompProfile: {type: RuntimeDefault}
          volumeMounts:
            - {name: syncline-data, mountPath: /data}
          resources: {{- toYaml .Values.daemonSet.resources | nindent 12 }}
      {{- end }}
      containers:
        - {{- include "syncline.container" . | nindent 10 }}
          env:
            {{- include "syncline.variables" (list . "/data/site") | nindent 12 }}
            - {name: SYNCLINE_HTTP_SOCKET, value: /data/site/.run/http.sock}
            - {name: SYNCLINE_GRACE_S, value: {{ .Values.handOverSeconds | quote }}}
            - name: SYNCLINE_NAME
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
          startupProbe:
            exec: {command: [syncline, status]}
            {{- include "syncline.patience" . | nindent 12 }}
          resources: {{- toYaml .Values.daemonSet.resources | nindent 12 }}
      volumes:
        - name: syncline-data
          persistentVolumeClaim: {claimName: {{ include "syncline.name" . }}-machine}
        {{- include "syncline.secretVolume" . | nindent 8 }}
{{- end }}

# No pod reads this. It holds the patch that adds the sidecar to your own Deployment.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "syncline.name" . }}-sidecar
data:
  patch: |
    spec:
      template:
        metadata:
          labels: {{- include "syncline.member" . | nindent 12 }}
        spec:
          terminationGracePeriodSeconds: {{ add .Values.applicationGraceSeconds .Values.handOverSeconds 5 }}
          initContainers:
            - {{- include "syncline.container" . | nindent 14 }}
                - {name: SYNCLINE_GRACE_S, value: {{ .Values.handOverSeconds | quote }}}
              # A sidecar: it starts before the application, and stops after it.
              restartPolicy: Always
              # The application starts when this pod has all files.
              startupProbe:
                exec: {command: [syncline, ready]}
                {{- include "syncline.patience" . | nindent 16 }}
              resources: {{- toYaml .Values.sidecar.resources | nindent 16 }}
          containers:
            - name: {{ .Values.sidecar.container | quote }}
              volumeMounts:
                # The application sees the folder, but neither the node's keys nor the history.
                - name: syncline-data
                  subPath: uploads
                  mountPath: {{ .Values.sidecar.mountPath | quote }}
          volumes:
            - name: syncline-data
              {{- toYaml .Values.sidecar.volume | nindent 14 }}
            {{- include "syncline.secretVolume" . | nindent 12 }}

{{- $class := toString (.Values.daemonSet).priorityClassName }}
{{- if and (include "syncline.perMachine" .) (hasPrefix "system-" $class) }}
# GKE admits pods of a system priority class only to a namespace that has a quota for that class.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: {{ include "syncline.name" . }}-machine
spec:
  hard: {pods: 1G} # required, but no limit
  scopeSelector:
    matchExpressions:
      - {scopeName: PriorityClass, operator: In, values: [{{ quote $class }}]}
{{- end }}

{{- if include "cordboard.database.isSqlite" . }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "cordboard.fullname" . }}-history
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
  annotations:
    # The history outlives the release, as the nodes' volumes do.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.database.sqlite.class }}
  storageClassName: {{ . }}
  {{- end }}
  resources: { requests: { storage: {{ .Values.database.sqlite.size | default "20Gi" }} } }
{{- end }}

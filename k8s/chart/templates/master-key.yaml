{{/*
A Job creates the master key of the recordings, so that the key is in no rendered manifest, and neither Helm nor Argo CD
can replace or delete it. See docs/adr/0118-production-chart.md.
*/}}
{{- $recording := .Values.recording | default dict }}
{{- if and $recording.store ($recording.masterKeySecret).create }}
{{- $name := printf "%s-master-key" (include "cordboard.fullname" .) }}
{{- /* The Job lists the store, so it needs the cloud identity of the pods that run workers, if they have one. */}}
{{- $workers := dict "root" . "part" "node" "settings" .Values.nodes }}
{{- if include "cordboard.workers.enabled" . }}
{{- $workers = dict "root" . "part" "worker" "settings" .Values.workers }}
{{- end }}
{{- $account := dict "name" (include "cordboard.serviceAccount.name" $workers) }}
{{- $settings := merge (dict "serviceAccount" $account) (.Values.jobs | default dict) }}
{{- $pod := dict "root" . "part" "master-key" "settings" $settings "usesKubernetesApi" true "secrets" .Values.secrets }}
{{- include "cordboard.serviceAccount" $pod }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
    resourceNames: [{{ $recording.masterKeySecret.name | quote }}]
  # Kubernetes RBAC cannot restrict `create` by resource name. Without `update` and `delete`, the Job cannot replace a key.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "cordboard.serviceAccount.name" $pod }}, namespace: {{ .Release.Namespace }} }
---
{{ include "cordboard.job" (dict "root" . "name" $name "part" "master-key" "pod" (include "cordboard.masterKey.pod" $pod)) }}
{{- end }}

{{- define "cordboard.masterKey.pod" -}}
metadata: {{- include "cordboard.pod.metadata" . | nindent 2 }}
spec:
  # A failed pod stays, so that its log can be read.
  restartPolicy: Never
  {{- include "cordboard.pod.spec" . | nindent 2 }}
  {{- with .root }}
  containers:
    - name: master-key
      {{- include "cordboard.container" . | nindent 6 }}
      args:
        - recording-key
        - kubernetes
        - --secret={{ .Values.recording.masterKeySecret.name }}
        - --key={{ include "cordboard.recording.masterKeys" . | fromJsonArray | first }}
        - {{ printf "--recording-store=%s" .Values.recording.store | quote }}
        {{- range include "cordboard.workers.flags" . | fromJsonArray }}
        {{- if regexMatch "^--http-(proxy|no-proxy|ca-file)=" . }}
        - {{ quote . }}
        {{- end }}
        {{- end }}
      env: {{ include "cordboard.workers.env" . }}
      {{- with compact (list .Values.backups.secret .Values.recording.secret) }}
      envFrom: [{{ range $index, $name := . }}{{ if $index }}, {{ end }}{ secretRef: { name: {{ $name }} } }{{ end }}]
      {{- end }}
      resources: {{- include "cordboard.job.resources" . | nindent 8 }}
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts: {{ include "cordboard.workers.volumeMounts" . }}
  volumes: {{ include "cordboard.workers.volumes" . }}
  {{- end }}
{{- end }}

{{/*
After nodes.storage.size has grown, a Job expands the nodes' claims. It is not a Helm hook, because a hook would wait for
a node that cannot start on its full disk. The StatefulSet still creates claims of the initial size, for example to
replace a lost volume, so a CronJob repeats the Job.
*/}}
{{- if include "cordboard.storage.hasGrown" . }}
{{- $fullname := include "cordboard.fullname" . }}
{{- $name := printf "%s-volumes" $fullname }}
{{- $claims := list }}
{{- range $number := untilStep 1 (int (add1 .Values.nodes.replicas)) 1 }}
{{- $claims = append $claims (printf "data-%s-node-%d" $fullname $number) }}
{{- end }}
{{- $pod := dict "root" . "part" "volumes" "settings" .Values.jobs "usesKubernetesApi" true "claims" $claims }}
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
    resources: [persistentvolumeclaims]
    verbs: [get, update]
    resourceNames: {{- toYaml $claims | nindent 6 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }} }
---
{{ include "cordboard.repeatedJob" (dict "root" . "name" $name "schedule" "*/15 * * * *" "pod" (include "cordboard.volumes.pod" $pod)) }}
{{- end }}

{{- define "cordboard.volumes.pod" -}}
metadata: {{- include "cordboard.pod.metadata" . | nindent 2 }}
spec:
  restartPolicy: OnFailure
  {{- include "cordboard.pod.spec" . | nindent 2 }}
  containers:
    - name: volumes
      {{- include "cordboard.container" .root | nindent 6 }}
      args:
        - expand-volumes
        - --size={{ .root.Values.nodes.storage.size }}
        {{- toYaml .claims | nindent 8 }}
      resources: {{- include "cordboard.job.resources" .root | nindent 8 }}
{{- end }}

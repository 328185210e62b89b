{{/* A Job applies the configuration documents after each install, upgrade and rollback. */}}
{{- $settings := .Values.configuration | default dict }}
{{- $name := printf "%s-configuration" (include "cordboard.fullname" .) }}
{{- /* Each source has its own directory, so that files with the same name do not hide each other. */}}
{{- $sources := list }}
{{- if $settings.documents }}
{{- $sources = append $sources (dict "path" "values" "volume" (dict "configMap" (dict "name" $name))) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
data: {{- toYaml (dict "documents.yaml" $settings.documents) | nindent 2 }}
{{- end }}
{{- range $settings.configMaps }}
{{- $sources = append $sources (dict "path" (printf "configmaps/%s" .) "volume" (dict "configMap" (dict "name" .))) }}
{{- end }}
{{- range $settings.secrets }}
{{- $sources = append $sources (dict "path" (printf "secrets/%s" .) "volume" (dict "secret" (dict "secretName" . "defaultMode" 0440))) }}
{{- end }}
{{- if $sources }}
{{- $pod := include "cordboard.configuration.pod" (dict "root" . "part" "configuration" "settings" .Values.jobs "sources" $sources) }}
{{- $withoutHelm := .Values.certificates.deleteFinishedJob }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}{{ if $withoutHelm }}-{{ print $pod $settings.documents | sha256sum | trunc 8 }}{{ end }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
  annotations:
    {{- if $withoutHelm }}
    argocd.argoproj.io/hook: PostSync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
    kustomize.toolkit.fluxcd.io/force: enabled
    {{- else }}
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    {{- end }}
spec:
  # The finished Job stays for its log. Without Helm, it must be gone before the same manifest can run it again.
  ttlSecondsAfterFinished: {{ if $withoutHelm }}60{{ else }}86400{{ end }}
  backoffLimit: 6
  # Retry while the cluster is unavailable, but fail at once if the documents are invalid or unreadable.
  podFailurePolicy:
    rules:
      - { action: FailJob, onExitCodes: { containerName: apply, operator: In, values: [1, 2] } }
  template: {{- $pod | nindent 4 }}
{{- end }}

{{- define "cordboard.configuration.pod" -}}
metadata: {{- include "cordboard.pod.metadata" . | nindent 2 }}
spec:
  restartPolicy: Never
  {{- include "cordboard.pod.spec" . | nindent 2 }}
  initContainers: {{- include "cordboard.statusContainer" (dict "root" .root "seconds" 240) | nindent 4 }}
  containers:
    - name: apply
      {{- include "cordboard.container" .root | nindent 6 }}
      command:
        - cordctl
        - apply
        - --note=Helm release {{ .root.Release.Name }}, revision {{ .root.Release.Revision }}
        {{- if dig "prune" true .root.Values.configuration }}
        - --prune
        - --yes
        {{- end }}
        # This also reads *.json files.
        - --recursive
        {{- range .sources }}
        - --file=/configuration/{{ .path }}
        {{- end }}
      env: {{- include "cordboard.cordctl.env" .root | nindent 8 }}
      resources: {{- include "cordboard.job.resources" .root | nindent 8 }}
      # Validation errors then appear in `kubectl describe pod`.
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - { name: certificates, mountPath: /certificates, readOnly: true }
        {{- range $index, $source := .sources }}
        - { name: source-{{ $index }}, mountPath: /configuration/{{ $source.path }}, readOnly: true }
        {{- end }}
  volumes:
    - name: certificates
      {{- include "cordboard.certificates.adminVolume" .root | nindent 6 }}
    {{- range $index, $source := .sources }}
    - name: source-{{ $index }}
      {{- toYaml $source.volume | nindent 6 }}
    {{- end }}
{{- end }}

{{/* `helm test` checks that mTLS works, that every shard has a leader and that a gateway is connected. */}}
{{- $pod := dict "root" . "part" "test" "settings" .Values.jobs }}
{{- $metadata := include "cordboard.pod.metadata" $pod | fromYaml }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "cordboard.fullname" . }}-status-test
  namespace: {{ .Release.Namespace }}
  {{- mergeOverwrite $metadata (dict "annotations" $hook) | toYaml | nindent 2 }}
spec:
  restartPolicy: Never
  {{- include "cordboard.pod.spec" $pod | nindent 2 }}
  containers: {{- include "cordboard.statusContainer" (dict "root" . "seconds" 60) | nindent 4 }}
  volumes:
    - name: certificates
      {{- include "cordboard.certificates.adminVolume" . | nindent 6 }}

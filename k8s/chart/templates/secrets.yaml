{{/* The Secrets whose contents are in the values. */}}
{{- $namespaces := dict .Release.Namespace .Values.secrets (include "cordboard.gateways.namespace" .) .Values.gateways.secrets }}
{{- range $namespace, $secrets := $namespaces }}
{{- range $name, $entries := $secrets }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name | quote }}
  namespace: {{ $namespace }}
  labels: {{- include "cordboard.labels" $ | nindent 4 }}
  annotations:
    # An upgrade that omits the file with these values must not take the credentials away from the pods.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
data:
  {{- range $key, $value := $entries }}
  {{ $key | quote }}: {{ $value | b64enc | quote }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The namespaces and their Pod Security levels. */}}
{{- $levels := dict }}
{{- if .Values.nodes.createNamespace }}
{{- $_ := set $levels .Release.Namespace "restricted" }}
{{- end }}
{{- if .Values.gateways.createNamespace }}
{{- /* Helm refuses to take over a namespace that was created without it, for example to hold a TLS Secret. */}}
{{- $live := include "cordboard.live.gatewayNamespace" . | fromJson }}
{{- if or (not $live) (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live) .Release.Name) }}
{{- /* Only host networking needs the privileged level. In all other respects the pods meet the restricted level. */}}
{{- $_ := set $levels (include "cordboard.gateways.namespace" .) (ternary "privileged" "restricted" (eq .Values.gateways.network "host")) }}
{{- end }}
{{- end }}
{{- range $namespace, $level := $levels }}
---
apiVersion: v1
kind: Namespace
metadata:
  name: {{ $namespace }}
  labels:
    {{- include "cordboard.labels" $ | nindent 4 }}
    {{- range list "enforce" "warn" "audit" }}
    pod-security.kubernetes.io/{{ . }}: {{ $level }}
    {{- end }}
  annotations:
    # Deleting the namespace would also delete the Secrets and volumes in it.
    helm.sh/resource-policy: keep
{{- end }}

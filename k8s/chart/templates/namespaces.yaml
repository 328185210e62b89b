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
{{- /* A release that already has gateways can still be upgraded, and gets a warning in its notes. */}}
{{- if not (include "cordboard.live.gateways" . | fromJson) }}
{{- with include "cordboard.gateways.podSecurityProblem" . }}
{{- fail . }}
{{- end }}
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

{{/* Says why Pod Security may forbid the gateways in a namespace that the chart cannot label, or nothing. */}}
{{- define "cordboard.gateways.podSecurityProblem" -}}
{{- if and .Values.gateways.createNamespace (eq .Values.gateways.network "host") }}
{{- with (include "cordboard.live.gatewayNamespace" . | fromJson).metadata }}
{{- $isManaged := eq (dig "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name }}
{{- if and (not $isManaged) (ne (dig "labels" "pod-security.kubernetes.io/enforce" "" .) "privileged") }}
{{- $name := include "cordboard.gateways.namespace" $ -}}
the namespace {{ $name }} was not created by this release and lacks the privileged Pod Security level, so Kubernetes may forbid the gateways' host networking. Run `kubectl label namespace {{ $name }} pod-security.kubernetes.io/enforce=privileged --overwrite`, or set gateways.createNamespace=false to skip this check.
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The objects that are currently deployed, as JSON. All are empty under `helm template`, which cannot query Kubernetes.
k8s/chart_tests/rendering.py replaces this file to test upgrades.
*/}}

{{/* The StatefulSet of the nodes, or {}. */}}
{{- define "cordboard.live.nodes" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-node" (include "cordboard.fullname" .)) | toJson }}
{{- end }}

{{/* The Secret with the nodes' secrets keys, or {}. Its name must be set. */}}
{{- define "cordboard.live.secretsKey" -}}
{{ lookup "v1" "Secret" .Release.Namespace .Values.nodes.secretsKeySecret.name | toJson }}
{{- end }}

{{/* The StatefulSet of the gateways, or {}. */}}
{{- define "cordboard.live.gateways" -}}
{{ lookup "apps/v1" "StatefulSet" (include "cordboard.gateways.namespace" .) (printf "%s-gateway" (include "cordboard.fullname" .)) | toJson }}
{{- end }}

{{/* The Deployment of the workers, or {}. */}}
{{- define "cordboard.live.workers" -}}
{{ lookup "apps/v1" "Deployment" .Release.Namespace (printf "%s-worker" (include "cordboard.fullname" .)) | toJson }}
{{- end }}

{{/* The Namespace of the gateways, or {}. */}}
{{- define "cordboard.live.gatewayNamespace" -}}
{{ lookup "v1" "Namespace" "" (include "cordboard.gateways.namespace" .) | toJson }}
{{- end }}

{{/* The gateways' load balancer with all ports, or {}. */}}
{{- define "cordboard.live.singleService" -}}
{{ lookup "v1" "Service" (include "cordboard.gateways.namespace" .) (printf "%s-sip" (include "cordboard.fullname" .)) | toJson }}
{{- end }}

{{/* The gateways' load balancer for UDP alone, or {}. */}}
{{- define "cordboard.live.udpService" -}}
{{ lookup "v1" "Service" (include "cordboard.gateways.namespace" .) (printf "%s-sip-udp" (include "cordboard.fullname" .)) | toJson }}
{{- end }}

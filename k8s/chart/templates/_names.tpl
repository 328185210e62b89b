{{/*
Names, labels and addresses that more than one file needs. Template names start with "cordboard.", because a parent chart
shares them with its subcharts.

`helm upgrade --reuse-values` omits the values that the installed chart did not have. Templates therefore read newer
values in a way that tolerates a missing section, such as `(.Values.mail).server`.
*/}}

{{/* Refuses a section whose defaults are missing for that reason. Takes a dict with "name", "section" and a "key" that it must have. */}}
{{- define "cordboard.requireDefaults" -}}
{{- if not (hasKey .section .key) }}
{{- fail (printf "%s.%s is missing. If the installed chart did not have it, upgrade with --reset-then-reuse-values instead of --reuse-values." .name .key) }}
{{- end }}
{{- end }}

{{/* The prefix of all object names. */}}
{{- define "cordboard.fullname" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* The image tag, without the digest that image.tag may end in. */}}
{{- define "cordboard.version" -}}
{{ first (splitList "@" .Values.image.tag) | default .Chart.AppVersion }}
{{- end }}

{{- define "cordboard.image" -}}
{{- $digest := .Values.image.digest | default (regexFind "sha256:.*" .Values.image.tag) -}}
{{ .Values.image.repository }}:{{ include "cordboard.version" . }}{{ with $digest }}@{{ . }}{{ end }}
{{- end }}

{{- define "cordboard.gateways.namespace" -}}
{{ .Values.gateways.namespace | default (printf "%s-gateways" (.Release.Namespace | default "cordboard")) }}
{{- end }}

{{- define "cordboard.labels" -}}
{{ include "cordboard.labelsWith" (dict "root" .) }}
{{- end }}

{{/* The labels of every object, and further ones. Takes a dict with "root" (the root context) and "labels". */}}
{{- define "cordboard.labelsWith" -}}
app.kubernetes.io/name: cordboard
app.kubernetes.io/instance: {{ include "cordboard.fullname" .root }}
app.kubernetes.io/version: {{ include "cordboard.version" .root | trunc 63 | trimAll "-_." | quote }}
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
{{- with mergeOverwrite (dict) (.root.Values.commonLabels | default dict) (.labels | default dict) }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The immutable selector of a StatefulSet or Deployment. Takes a dict with "root" and "part" (node, gateway, desk or worker). */}}
{{- define "cordboard.workloadSelector" -}}
app.kubernetes.io/instance: {{ include "cordboard.fullname" .root }}
app.kubernetes.io/component: {{ .part }}
{{- end }}

{{/* The pod selector of all other objects. It does not match a parent chart's pods. Takes the same dict. */}}
{{- define "cordboard.selector" -}}
app.kubernetes.io/name: cordboard
{{ include "cordboard.workloadSelector" . }}
{{- end }}

{{/* A label selector for the pods of several components. Takes a dict with "root" and "parts". */}}
{{- define "cordboard.componentSelector" -}}
matchLabels:
  app.kubernetes.io/name: cordboard
  app.kubernetes.io/instance: {{ include "cordboard.fullname" .root }}
matchExpressions:
  - { key: app.kubernetes.io/component, operator: In, values: {{ toJson .parts }} }
{{- end }}

{{- define "cordboard.node.domain" -}}
{{ include "cordboard.fullname" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* gRPC addresses of the first three nodes, which bootstrap the cluster. All other nodes join them. */}}
{{- define "cordboard.bootstrap.addresses" -}}
{{- $addresses := list }}
{{- range $number := untilStep 1 (int (add1 (min 3 .Values.nodes.replicas))) 1 }}
{{- $addresses = append $addresses (printf "%s-node-%d.%s:7000" (include "cordboard.fullname" $) $number (include "cordboard.node.domain" $)) }}
{{- end }}
{{- join "," $addresses }}
{{- end }}

{{/* The bootstrap nodes in the format of --peers. */}}
{{- define "cordboard.peers" -}}
{{- $peers := list }}
{{- range $index, $address := splitList "," (include "cordboard.bootstrap.addresses" .) }}
{{- $peers = append $peers (printf "n%d=%s" (add1 $index) $address) }}
{{- end }}
{{- join "," $peers }}
{{- end }}

{{/* The fields of a LoadBalancer Service. Takes a `loadBalancer` section of the values. */}}
{{- define "cordboard.loadBalancer" -}}
type: LoadBalancer
# Preserve the source IP address, which identifies SIP trunks and is needed for rate limits.
externalTrafficPolicy: Local
{{- with .class }}
loadBalancerClass: {{ . | quote }}
{{- end }}
{{- with .sourceRanges }}
loadBalancerSourceRanges: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- $fullname := include "cordboard.fullname" . }}
{{- if .Values.monitoring.dashboards }}
{{- range $path, $text := .Files.Glob "files/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $fullname }}-dashboard-{{ base $path | trimSuffix ".json" }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "cordboard.labels" $ | nindent 4 }}
    # Grafana's dashboard sidecar loads ConfigMaps with this label.
    grafana_dashboard: "1"
data:
  {{ base $path }}: {{ $text | toString | fromJson | toJson | quote }}
{{- end }}
{{- end }}
{{- if .Values.monitoring.operator }}
{{- $labels := include "cordboard.labelsWith" (dict "root" . "labels" .Values.monitoring.labels) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $fullname }}
  namespace: {{ .Release.Namespace }}
  labels: {{- $labels | nindent 4 }}
{{- $desk := ternary (printf "https://%s/" .Values.desk.host) "" (ne .Values.desk.host "") }}
{{- $runbook := printf "%s#" (.Values.monitoring.runbookUrl | default (printf "%sdocs/alerts.md" $desk)) }}
spec: {{- .Files.Get "files/alerts.yaml" | replace "docs/alerts.md#" $runbook | fromYaml | toYaml | nindent 2 }}
{{- $namespaces := dict "node" .Release.Namespace "desk" .Release.Namespace "gateway" (include "cordboard.gateways.namespace" .) }}
{{- if include "cordboard.workers.enabled" . }}
{{- $_ := set $namespaces "worker" .Release.Namespace }}
{{- end }}
{{- range $part, $namespace := $namespaces }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $fullname }}-{{ $part }}s
  namespace: {{ $namespace }}
  labels: {{- $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "cordboard.selector" (dict "root" $ "part" $part) | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      interval: 15s
      # The alerting rules tell clusters apart by this label.
      relabelings: [{ action: replace, targetLabel: cordboard_cluster, replacement: {{ $.Release.Namespace }}/{{ $fullname }} }]
{{- end }}
{{- end }}

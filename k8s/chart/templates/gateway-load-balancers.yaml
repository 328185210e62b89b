{{- $settings := .Values.gateways }}
{{- if $settings.loadBalancer.enabled }}
{{- $ports := list (dict "name" "sip-udp" "port" $settings.sipPort "protocol" "UDP" "to" "sip") (dict "name" "sip-tcp" "port" $settings.sipPort "protocol" "TCP" "to" "sip-tcp") }}
{{- if $settings.tls.secret }}
{{- $ports = append $ports (dict "name" "sips" "port" $settings.tls.port "protocol" "TCP" "to" "sips") }}
{{- end }}
{{- if $settings.tls.webSocketPort }}
{{- $ports = append $ports (dict "name" "wss" "port" $settings.tls.webSocketPort "protocol" "TCP" "to" "wss") }}
{{- end }}
{{- $layout := $settings.loadBalancer.layout | default "per-port" }}
{{- $services := dict }}
{{- if ne $layout "per-port" }}
{{- $_ := set $services "sip" $ports }}
{{- end }}
{{- if ne $layout "single" }}
{{- range $ports }}
{{- $_ := set $services .name (list .) }}
{{- end }}
{{- end }}
{{- range $name, $ports := $services }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cordboard.fullname" $ }}-{{ $name }}
  namespace: {{ include "cordboard.gateways.namespace" $ }}
  labels: {{- include "cordboard.labels" $ | nindent 4 }}
  {{- with $settings.loadBalancer.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- include "cordboard.loadBalancer" $settings.loadBalancer | nindent 2 }}
  selector: {{- include "cordboard.selector" (dict "root" $ "part" "gateway") | nindent 4 }}
  ports:
    {{- range $ports }}
    - { name: {{ .name }}, port: {{ .port }}, protocol: {{ .protocol }}, targetPort: {{ .to }} }
    {{- end }}
{{- end }}
{{- end }}

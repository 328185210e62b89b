{{/* The address of the gRPC API for programs. Unlike the nodes' headless Service, it leads only to ready nodes. */}}
{{- $loadBalancer := (.Values.grpc).loadBalancer | default dict }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cordboard.fullname" . }}-grpc
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
  {{- with $loadBalancer.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if $loadBalancer.enabled }}
  {{- include "cordboard.loadBalancer" $loadBalancer | nindent 2 }}
  {{- end }}
  selector: {{- include "cordboard.selector" (dict "root" . "part" "node") | nindent 4 }}
  ports:
    # The port's name stops a service mesh from treating the TLS connections as plain gRPC.
    - { name: tls-grpc, port: 7000, protocol: TCP, targetPort: grpc }

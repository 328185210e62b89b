{{/* The volumes with the mTLS certificates, and the host names in the nodes' certificates. */}}

{{/* Volume with the certificates of all nodes, gateways, desks or workers. Takes a dict with "root", "part", "letter", "count" and "admin" (adds the admin certificate). */}}
{{- define "cordboard.certificates.volume" -}}
{{- $fullname := include "cordboard.fullname" .root -}}
{{- if .root.Values.certificates.issuer.name -}}
projected:
  defaultMode: 0440
  sources:
    - secret: { name: {{ $fullname }}-{{ .letter }}1, items: [{ key: ca.crt, path: ca.pem }] }
    {{- range $number := untilStep 1 (int (add1 .count)) 1 }}
    - secret:
        name: {{ $fullname }}-{{ $.letter }}{{ $number }}
        items: [{ key: tls.crt, path: {{ $.letter }}{{ $number }}.pem }, { key: tls.key, path: {{ $.letter }}{{ $number }}.key }]
    {{- end }}
    {{- if .admin }}
    - secret:
        name: {{ $fullname }}-admin
        items: [{ key: tls.crt, path: user-admin.pem }, { key: tls.key, path: user-admin.key }]
    {{- end }}
{{- else -}}
secret: { secretName: {{ $fullname }}-{{ .part }}s, defaultMode: 0440 }
{{- end }}
{{- end }}

{{/* Volume with only the admin certificate, for pods that run cordctl. Takes the root context. */}}
{{- define "cordboard.certificates.adminVolume" -}}
{{- $fullname := include "cordboard.fullname" . -}}
secret:
  defaultMode: 0440
  {{- if .Values.certificates.issuer.name }}
  secretName: {{ $fullname }}-admin
  items: [{ key: ca.crt, path: ca.pem }, { key: tls.crt, path: user-admin.pem }, { key: tls.key, path: user-admin.key }]
  {{- else }}
  secretName: {{ $fullname }}-nodes
  items: [{ key: ca.pem, path: ca.pem }, { key: user-admin.pem, path: user-admin.pem }, { key: user-admin.key, path: user-admin.key }]
  {{- end }}
{{- end }}

{{/* The comma-separated DNS names and IP addresses at which gRPC clients reach the nodes. Takes the root context. */}}
{{- define "cordboard.node.hosts" -}}
{{- $fullname := include "cordboard.fullname" . }}
{{- $namespace := .Release.Namespace }}
{{- /* `kubectl port-forward` listens on localhost. */}}
{{- $hosts := list "localhost" "127.0.0.1" }}
{{- range list "" (printf ".%s" $namespace) (printf ".%s.svc" $namespace) (printf ".%s.svc.%s" $namespace .Values.clusterDomain) }}
{{- $hosts = append $hosts (printf "%s-grpc%s" $fullname .) }}
{{- end }}
{{- $hosts = concat $hosts (list (printf "*.%s-nodes.%s.svc" $fullname $namespace) (printf "*.%s" (include "cordboard.node.domain" .))) }}
{{- concat $hosts ((.Values.grpc).hosts | default list) | uniq | join "," }}
{{- end }}

{{/* With an issuer, cert-manager issues and renews one certificate for each identity. */}}
{{- $issuer := .Values.certificates.issuer }}
{{- if $issuer.name }}
{{- $fullname := include "cordboard.fullname" . }}
{{- $identities := list (dict "name" "admin" "uri" "user/admin?role=admin") (dict "name" "d1" "uri" "desk/d1") }}
{{- if include "cordboard.workers.enabled" . }}
{{- $identities = append $identities (dict "name" "w1" "uri" "worker/w1") }}
{{- end }}
{{- range .Values.certificates.users }}
{{- $identities = append $identities (dict "name" (printf "user-%s" .name) "uri" (printf "user/%s?role=%s" .name .role)) }}
{{- end }}
{{- $dnsNames := list }}
{{- $ipAddresses := list }}
{{- range splitList "," (include "cordboard.node.hosts" .) }}
{{- if regexMatch "^[0-9.]+$|:" . }}
{{- $ipAddresses = append $ipAddresses . }}
{{- else }}
{{- $dnsNames = append $dnsNames . }}
{{- end }}
{{- end }}
{{- range $number := untilStep 1 (int (add1 .Values.certificates.nodes)) 1 }}
{{- $node := dict "name" (printf "n%d" $number) "uri" (printf "node/n%d" $number) "isServer" true }}
{{- if dig "hostNames" true $issuer }}
{{- $node = merge $node (dict "dnsNames" (prepend $dnsNames $node.name) "ipAddresses" $ipAddresses) }}
{{- end }}
{{- $identities = append $identities $node }}
{{- end }}
{{- range $number := untilStep 1 (int (add1 .Values.certificates.gateways)) 1 }}
{{- $identities = append $identities (dict "name" (printf "g%d" $number) "uri" (printf "gateway/g%d" $number) "isServer" true "namespace" (include "cordboard.gateways.namespace" $)) }}
{{- end }}
{{- range $identities }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $fullname }}-{{ .name }}
  namespace: {{ .namespace | default $.Release.Namespace }}
  labels: {{- include "cordboard.labels" $ | nindent 4 }}
spec:
  secretName: {{ $fullname }}-{{ .name }}
  {{- with $.Values.commonLabels }}
  secretTemplate:
    labels: {{- toYaml . | nindent 6 }}
  {{- end }}
  uris: ["cordboard://{{ $.Values.cluster }}/{{ .uri }}"]
  {{- if .dnsNames }}
  dnsNames: {{ toJson .dnsNames }}
  ipAddresses: {{ toJson .ipAddresses }}
  {{- end }}
  usages: [digital signature, {{ if .isServer }}server auth, {{ end }}client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  duration: 2160h
  renewBefore: 720h
  issuerRef:
    name: {{ $issuer.name | quote }}
    kind: {{ $issuer.kind }}
    {{- with $issuer.group }}
    group: {{ . }}
    {{- end }}
{{- end }}
{{- end }}

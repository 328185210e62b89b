{{/* The sizes of the nodes' volumes. */}}

{{/* The size in the StatefulSet's volume claim template, which Kubernetes does not allow to change. */}}
{{- define "cordboard.storage.initialSize" -}}
{{- with (include "cordboard.live.nodes" . | fromJson).spec }}
{{- (first .volumeClaimTemplates).spec.resources.requests.storage }}
{{- else }}
{{- .Values.nodes.storage.initialSize | default .Values.nodes.storage.size }}
{{- end }}
{{- end }}

{{/* "true" if nodes.storage.size is larger than the initial size, and empty if they are equal. */}}
{{- define "cordboard.storage.hasGrown" -}}
{{- $initial := include "cordboard.storage.initialSize" . }}
{{- $size := toString .Values.nodes.storage.size }}
{{- $growth := subf (include "cordboard.bytes" $size) (include "cordboard.bytes" $initial) }}
{{- if lt $growth 0.0 }}
{{- fail (printf "nodes.storage.size cannot be %s: the volumes were created with %s, and Kubernetes cannot shrink a volume. Set it to %s or more." $size $initial $initial) }}
{{- else if gt $growth 0.0 }}true{{ end }}
{{- end }}

{{/* The number of bytes in a Kubernetes quantity, such as 20Gi. */}}
{{- define "cordboard.bytes" -}}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $suffix := regexFind "[A-Za-z]*$" . }}
{{- mulf (trimSuffix $suffix .) (get $units $suffix) | ceil | int64 }}
{{- end }}

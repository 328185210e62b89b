{{/* Helpers for separate workers. */}}

{{/* "true" if separate workers run, and empty otherwise. `workers` is missing after --reuse-values from an older chart. */}}
{{- define "workers.enabled" -}}
{{ if (.Values.workers | default dict).replicas }}true{{ end }}
{{- end }}

{{/* The current name of a flag, without its value. See nodes/cordboard/src/renamed_flags.rs. */}}
{{- define "workers.flagName" -}}
{{ first (splitList "=" .) | replace "--speech-" "--tts-" | replace "--mail-server" "--smtp-server" | replace "--message-store" "--voicemail-store" }}
{{- end }}

{{/* JSON list of workers.flags, plus the HTTP, SMTP, TTS and object store flags in nodes.flags that they do not override. */}}
{{- define "workers.flags" -}}
{{- $flags := .Values.workers.flags | default list }}
{{- $overridden := list }}
{{- range $flags }}
{{- $overridden = append $overridden (include "workers.flagName" .) }}
{{- end }}
{{- range .Values.nodes.flags }}
{{- $name := include "workers.flagName" . }}
{{- if and (regexMatch "^--(http-|smtp-|mail-|tts-|voicemail-store$)" $name) (not (has $name $overridden)) }}
{{- $flags = append $flags . }}
{{- end }}
{{- end }}
{{- toJson $flags }}
{{- end }}

{{/* JSON list of nodes.env and workers.env, which overrides it. Any variable may hold an object store's credentials. */}}
{{- define "workers.env" -}}
{{- $overrides := .Values.workers.env | default list }}
{{- $overridden := list }}
{{- range $overrides }}
{{- $overridden = append $overridden .name }}
{{- end }}
{{- $inherited := list }}
{{- range .Values.nodes.env }}
{{- if not (has .name $overridden) }}
{{- $inherited = append $inherited . }}
{{- end }}
{{- end }}
{{- toJson (concat $inherited $overrides | default list) }}
{{- end }}

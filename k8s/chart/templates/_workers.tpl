{{/* The settings of the workers, whether they are embedded in the nodes or separate. */}}

{{/* "true" if separate workers run, and empty otherwise. */}}
{{- define "cordboard.workers.enabled" -}}
{{ if or (not (include "cordboard.workers.embedded" .)) (include "cordboard.database.isSqlite" .) }}true{{ end }}
{{- end }}

{{/* "true" if the nodes run embedded workers, and empty otherwise. They stand in while the one SQLite worker restarts. */}}
{{- define "cordboard.workers.embedded" -}}
{{ if not (or (.Values.workers).replicas ((.Values.workers).autoscaling).enabled) }}true{{ end }}
{{- end }}

{{/* JSON list of the components whose pods run workers. */}}
{{- define "cordboard.workers.parts" -}}
{{ toJson (ternary (list "worker" "node") (list "worker") (eq (include "cordboard.workers.embedded" .) "true")) }}
{{- end }}

{{/* The URL of the first speech-to-text engine, or nothing. */}}
{{- define "cordboard.stt.url" -}}
{{- if (.Values.whisper).enabled -}}
http://{{ include "cordboard.fullname" . }}-whisper.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:8178
{{- else }}
{{- (.Values.stt).url | default "" }}
{{- end }}
{{- end }}

{{/* "true" if the local speech engine speaks the prompts: it is enabled, and no value, flag or variable names another. */}}
{{- define "cordboard.tts.isLocal" -}}
{{- $names := list }}
{{- range $part := list .Values.nodes (.Values.workers | default dict) }}
{{- range $part.flags }}
{{- $names = append $names (include "cordboard.flagName" .) }}
{{- end }}
{{- range $part.env }}
{{- $names = append $names .name }}
{{- end }}
{{- end }}
{{- $hasOther := regexMatch "--tts-(url|command)|CORDBOARD_(TTS|SPEECH)_(URL|COMMAND)" (join " " $names) }}
{{- if and (.Values.whisper).enabled (not (.Values.tts).url) (not $hasOther) }}true{{ end }}
{{- end }}

{{/* workers.autoscaling as JSON, or {} if it is off. The defaults are for `--reuse-values` from a chart without it. */}}
{{- define "cordboard.workers.autoscaling" -}}
{{- $settings := (.Values.workers).autoscaling | default dict }}
{{- $defaults := dict "min" 2 "max" 8 "cpuRequest" "1" "cpuPercent" 70 }}
{{- toJson (ternary (mergeOverwrite $defaults $settings) dict (not (empty $settings.enabled))) }}
{{- end }}

{{/* The current name of a flag, without its value. See nodes/programs/cordboard/src/renamed_flags.rs. */}}
{{- define "cordboard.flagName" -}}
{{ first (splitList "=" .) | replace "--speech-" "--tts-" | replace "--mail-server" "--smtp-server" | replace "--message-store" "--voicemail-store" }}
{{- end }}

{{/* JSON list of the flags in "overrides", plus those in "inherited" that they do not override. */}}
{{- define "cordboard.mergeFlags" -}}
{{- $flags := .overrides | default list }}
{{- $overridden := list }}
{{- range $flags }}
{{- $overridden = append $overridden (include "cordboard.flagName" .) }}
{{- end }}
{{- range .inherited }}
{{- if not (has (include "cordboard.flagName" .) $overridden) }}
{{- $flags = append $flags . }}
{{- end }}
{{- end }}
{{- toJson $flags }}
{{- end }}

{{/* JSON list of the objects in "inherited" and "overrides", which replace those with the same value of the field "key". */}}
{{- define "cordboard.mergeObjects" -}}
{{- $overridden := list }}
{{- range .overrides }}
{{- $overridden = append $overridden (get . $.key) }}
{{- end }}
{{- $kept := list }}
{{- range .inherited }}
{{- if not (has (get . $.key) $overridden) }}
{{- $kept = append $kept . }}
{{- end }}
{{- end }}
{{- toJson (concat $kept (.overrides | default list) | default list) }}
{{- end }}

{{/*
JSON list of the Secret files for the `mail`, `tts`, `stt` and `llm` values, in the format of "cordboard.secretFile". Each is
named after the flag that reads it.
*/}}
{{- define "cordboard.workers.secretFiles" -}}
{{- $oauth := (.Values.mail).oauth | default dict }}
{{- $files := list }}
{{- range list
  (dict "name" "mail-password" "secret" (.Values.mail).passwordSecret "defaultKey" "password")
  (dict "name" "smtp-oauth-client-secret" "secret" $oauth.clientSecret "defaultKey" "client-secret")
  (dict "name" "smtp-oauth-refresh-token" "secret" $oauth.refreshTokenSecret "defaultKey" "refresh-token")
  (dict "name" "tts-key" "secret" (.Values.tts).apiKeySecret "defaultKey" "api-key")
  (dict "name" "stt-key" "secret" (.Values.stt).apiKeySecret "defaultKey" "api-key")
  (dict "name" "stt-fallback-key" "secret" ((.Values.stt).fallback).apiKeySecret "defaultKey" "api-key")
  (dict "name" "stt-embeddings-key" "secret" ((.Values.stt).embeddings).apiKeySecret "defaultKey" "api-key")
  (dict "name" "llm-key" "secret" (.Values.llm).apiKeySecret "defaultKey" "api-key")
}}
{{- if (.secret).name }}
{{- $files = append $files (include "cordboard.secretFile" . | fromJson) }}
{{- end }}
{{- end }}
{{- toJson $files }}
{{- end }}

{{/* JSON list of nodes.flags, plus the flags for the `mail`, `tts`, `stt` and `llm` values that they do not override. */}}
{{- define "cordboard.nodes.flags" -}}
{{- $mail := .Values.mail | default dict }}
{{- $tts := .Values.tts | default dict }}
{{- if include "cordboard.tts.isLocal" . }}
{{- /* The engine names each voice after its language. These are the languages of its default voices. */}}
{{- $tts = dict "url" (include "cordboard.stt.url" .) "voices" ($tts.voices | default (dict "de" "de" "en" "en" "es" "es" "fr" "fr" "ru" "ru")) }}
{{- end }}
{{- $stt := .Values.stt | default dict }}
{{- $voices := list }}
{{- range $language, $voice := $tts.voices }}
{{- $voices = append $voices (printf "%s=%s" $language $voice) }}
{{- end }}
{{- $values := dict
  "smtp-server" $mail.server "mail-from" $mail.from "mail-tls" $mail.tls "mail-user" $mail.user
  "smtp-oauth-token-url" ($mail.oauth).tokenUrl "smtp-oauth-client-id" ($mail.oauth).clientId "smtp-oauth-scope" ($mail.oauth).scope
  "tts-url" $tts.url "tts-model" $tts.model "tts-voices" (join "," $voices)
  "stt-url" (include "cordboard.stt.url" .) "stt-model" $stt.model "stt-fallback-url" ($stt.fallback).url "stt-fallback-model" ($stt.fallback).model
  "tts-key-header" $tts.apiKeyHeader "stt-key-header" $stt.apiKeyHeader "stt-fallback-key-header" ($stt.fallback).apiKeyHeader
  "stt-embeddings-url" ($stt.embeddings).url "stt-embeddings-model" ($stt.embeddings).model "stt-embeddings-key-header" ($stt.embeddings).apiKeyHeader
  "llm-url" (.Values.llm).url "llm-model" (.Values.llm).model "llm-key-header" (.Values.llm).apiKeyHeader
}}
{{- range include "cordboard.workers.secretFiles" . | fromJsonArray }}
{{- $_ := set $values (printf "%s-file" .mount.name) (printf "%s/value" .mount.mountPath) }}
{{- end }}
{{- $flags := list }}
{{- range $name, $value := $values }}
{{- if $value }}
{{- $flags = append $flags (printf "--%s=%s" $name $value) }}
{{- end }}
{{- end }}
{{- include "cordboard.mergeFlags" (dict "inherited" $flags "overrides" .Values.nodes.flags) }}
{{- end }}

{{/* JSON list of workers.flags, plus the nodes' HTTP, SMTP, TTS, STT and object store flags that they do not override. */}}
{{- define "cordboard.workers.flags" -}}
{{- $inherited := list }}
{{- range include "cordboard.nodes.flags" . | fromJsonArray }}
{{- if regexMatch "^--(http-|smtp-|mail-|tts-|stt-|llm-|voicemail-store$)" (include "cordboard.flagName" .) }}
{{- $inherited = append $inherited . }}
{{- end }}
{{- end }}
{{- include "cordboard.mergeFlags" (dict "inherited" $inherited "overrides" (.Values.workers).flags) }}
{{- end }}

{{/* JSON list of nodes.env and workers.env, which overrides it. Any variable may hold an object store's credentials. */}}
{{- define "cordboard.workers.env" -}}
{{ include "cordboard.mergeObjects" (dict "inherited" .Values.nodes.env "overrides" (.Values.workers).env "key" "name") }}
{{- end }}

{{/* JSON list of nodes.volumes and workers.volumes. An inherited flag may name a file in any of the nodes' volumes. */}}
{{- define "cordboard.workers.volumes" -}}
{{ include "cordboard.mergeObjects" (dict "inherited" .Values.nodes.volumes "overrides" (.Values.workers).volumes "key" "name") }}
{{- end }}

{{/* JSON list of workers.volumeMounts and the mounts of nodes.volumes. Workers do not have the nodes' built-in volumes. */}}
{{- define "cordboard.workers.volumeMounts" -}}
{{- $inherited := list }}
{{- range $mount := .Values.nodes.volumeMounts }}
{{- range $.Values.nodes.volumes }}
{{- if eq .name $mount.name }}
{{- $inherited = append $inherited $mount }}
{{- end }}
{{- end }}
{{- end }}
{{- include "cordboard.mergeObjects" (dict "inherited" $inherited "overrides" (.Values.workers).volumeMounts "key" "mountPath") }}
{{- end }}

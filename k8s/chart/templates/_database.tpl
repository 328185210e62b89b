{{/* The history database, for the pods that run workers. */}}

{{/* "true" if the history database is a SQLite file, and empty otherwise. */}}
{{- define "cordboard.database.isSqlite" -}}
{{ if ((.Values.database).sqlite).enabled }}true{{ end }}
{{- end }}

{{/* JSON list of the environment variables that name the database. The URL stays in its Secret. */}}
{{- define "cordboard.database.env" -}}
{{- $postgres := (.Values.database).postgres | default dict }}
{{- $env := list }}
{{- if ($postgres.urlSecret).name }}
{{- $key := dict "name" $postgres.urlSecret.name "key" ($postgres.urlSecret.key | default "url") }}
{{- $env = append $env (dict "name" "CORDBOARD_DATABASE" "valueFrom" (dict "secretKeyRef" $key)) }}
{{- end }}
{{- if ($postgres.caSecret).name }}
{{- $env = append $env (dict "name" "PGSSLROOTCERT" "value" "/database-ca/value") }}
{{- $env = append $env (dict "name" "PGSSLMODE" "value" "verify-full") }}
{{- end }}
{{- toJson $env }}
{{- end }}

{{/* JSON list with the file of PostgreSQL's CA, if there is one, in the format of "cordboard.secretFile". */}}
{{- define "cordboard.database.secretFiles" -}}
{{- $secret := ((.Values.database).postgres).caSecret }}
{{- if ($secret).name }}
{{- list (include "cordboard.secretFile" (dict "name" "database-ca" "secret" $secret "defaultKey" "ca.crt") | fromJson) | toJson }}
{{- else }}[]{{ end }}
{{- end }}

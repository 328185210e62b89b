{{/* Call recording, for gateways and for the pods that run workers with the history database. */}}

{{/* JSON list of the environment variables of a worker. */}}
{{- define "cordboard.recording.workerEnv" -}}
{{- $env := list }}
{{- if (.Values.recording).store }}
{{- $files := list }}
{{- range include "cordboard.recording.masterKeys" . | fromJsonArray }}
{{- $files = append $files (printf "/recording-master-keys/%s" .) }}
{{- end }}
{{- $env = append $env (dict "name" "CORDBOARD_RECORDING_STORE" "value" .Values.recording.store) }}
{{- $env = append $env (dict "name" "CORDBOARD_RECORDING_MASTER_KEY" "value" (join "," $files)) }}
{{- end }}
{{- toJson $env }}
{{- end }}

{{/* JSON list with the volume of the master keys, if calls are recorded, in the format of "cordboard.secretFile". */}}
{{- define "cordboard.recording.secretFiles" -}}
{{- if (.Values.recording).store }}
{{- $items := list }}
{{- range include "cordboard.recording.masterKeys" . | fromJsonArray }}
{{- $items = append $items (dict "key" . "path" .) }}
{{- end }}
{{- $secret := dict "secretName" (.Values.recording.masterKeySecret).name "defaultMode" 0440 "items" $items }}
{{- $mount := dict "name" "recording-master-keys" "mountPath" "/recording-master-keys" "readOnly" true }}
{{- toJson (list (dict "volume" (dict "name" $mount.name "secret" $secret) "mount" $mount)) }}
{{- else }}[]{{ end }}
{{- end }}

{{/* JSON list of the Secret's keys that hold master keys. The first one encrypts. */}}
{{- define "cordboard.recording.masterKeys" -}}
{{ toJson ((.Values.recording.masterKeySecret).keys | default (list "master-key")) }}
{{- end }}

{{/* The size limit of a gateway's spool in MiB. */}}
{{- define "cordboard.recording.spoolMiB" -}}
{{ (.Values.recording.spool).sizeMiB | default 1024 | int64 }}
{{- end }}

{{/* The volume of a gateway's spool, as JSON. */}}
{{- define "cordboard.recording.spoolVolume" -}}
{{- /* Kubernetes evicts a pod that exceeds the limit, so it leaves room for the file system's overhead. */}}
{{- $limit := printf "%dMi" (mul 2 (include "cordboard.recording.spoolMiB" .)) }}
{{- $source := (.Values.recording.spool).volume | default (dict "emptyDir" (dict "sizeLimit" $limit)) }}
{{- toJson (merge (dict "name" "recording-spool") $source) }}
{{- end }}

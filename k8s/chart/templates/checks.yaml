{{/* Validation that the JSON schema cannot express. Each error names the value to change. Renders nothing. */}}
{{- with .Values }}
{{- if eq (int .nodes.replicas) 2 }}
{{- fail "nodes.replicas cannot be 2: the cluster would lose quorum if either node failed. Set it to 3, or to 1 for testing." }}
{{- end }}
{{- if eq .gateways.namespace $.Release.Namespace }}
{{- fail (printf "gateways.namespace cannot be %s, the namespace of the nodes: gateways use host networking, which needs a privileged namespace. Choose a separate namespace." .gateways.namespace) }}
{{- end }}
{{- if gt (int .nodes.replicas) (int .certificates.nodes) }}
{{- fail (printf "nodes.replicas is %d, but only %d node certificates are issued. Increase certificates.nodes." (int .nodes.replicas) (int .certificates.nodes)) }}
{{- end }}
{{- $gateways := ternary (int .gateways.autoscaling.max) (int .gateways.replicas) .gateways.autoscaling.enabled }}
{{- if gt $gateways (int .certificates.gateways) }}
{{- fail (printf "up to %d gateways can run, but only %d gateway certificates are issued. Increase certificates.gateways." $gateways (int .certificates.gateways)) }}
{{- end }}
{{- if gt (int .gateways.rtp.first) (int .gateways.rtp.last) }}
{{- fail (printf "gateways.rtp.first (%d) must not be greater than gateways.rtp.last (%d)." (int .gateways.rtp.first) (int .gateways.rtp.last)) }}
{{- end }}
{{- range $name, $port := dict "sipPort" .gateways.sipPort "tls.port" .gateways.tls.port "tls.webSocketPort" .gateways.tls.webSocketPort }}
{{- if and (ge (int $port) (int $.Values.gateways.rtp.first)) (le (int $port) (int $.Values.gateways.rtp.last)) }}
{{- fail (printf "gateways.%s is %d, which is inside the RTP port range. Change this port or gateways.rtp." $name (int $port)) }}
{{- end }}
{{- end }}
{{- if and .gateways.loadBalancer.enabled (not .gateways.advertise) }}
{{- fail "gateways.loadBalancer requires an address to advertise to phones and carriers. Set gateways.advertise to the load balancer's IP address or DNS name." }}
{{- end }}
{{- if and (hasPrefix "/" .backups.to) (not .backups.claim) }}
{{- fail (printf "backups.to is the local path %s, which would be lost when the backup pod exits. Set backups.claim to a PersistentVolumeClaim." .backups.to) }}
{{- end }}
{{- if and .gateways.tls.webSocketPort (not .gateways.tls.secret) }}
{{- fail "gateways.tls.webSocketPort requires a TLS certificate. Set gateways.tls.secret." }}
{{- end }}
{{- if and .desk.phones (not .gateways.tls.webSocketPort) }}
{{- fail "desk.phones lists SIP WebSocket URLs, but the gateways have no WebSocket listener. Set gateways.tls.webSocketPort." }}
{{- end }}
{{- range .nodes.flags }}
{{- if hasPrefix "--embedded-worker" . }}
{{- fail "nodes.flags cannot contain --embedded-worker, because the chart sets it. Set workers.replicas instead." }}
{{- end }}
{{- end }}
{{- if and .desk.loadBalancer.enabled (not .desk.tls.secret) }}
{{- fail "desk.loadBalancer requires a TLS certificate for HTTPS. Set desk.tls.secret." }}
{{- end }}
{{- if and (or .desk.tls.secret .desk.ingress.class) (not .desk.host) (not .desk.loadBalancer.enabled) }}
{{- fail "desk.tls and desk.ingress require a host name. Set desk.host." }}
{{- end }}
{{- if ne (empty (.desk.turn).urls) (empty ((.desk.turn).secret).name) }}
{{- fail "TURN needs both the server's URLs and its shared secret. Set desk.turn.urls and desk.turn.secret.name." }}
{{- end }}
{{- if and .image.digest (contains "@" .image.tag) }}
{{- fail "image.tag and image.digest both contain a digest. Remove one of them." }}
{{- end }}
{{- with .mail }}
{{- $oauth := .oauth | default dict }}
{{- $usesOauth := or $oauth.tokenUrl $oauth.clientId $oauth.scope ($oauth.clientSecret).name ($oauth.refreshTokenSecret).name }}
{{- if and (or .server .from .tls .user (.passwordSecret).name $usesOauth) (not (and .server .from)) }}
{{- fail "e-mail needs an SMTP server and a sender address. Set mail.server and mail.from." }}
{{- end }}
{{- if $usesOauth }}
{{- if or (.passwordSecret).name (not (and $oauth.tokenUrl $oauth.clientId ($oauth.clientSecret).name)) }}
{{- fail "OAuth for SMTP needs mail.oauth.tokenUrl, mail.oauth.clientId and mail.oauth.clientSecret.name, and no mail.passwordSecret." }}
{{- end }}
{{- else if ne (empty .user) (empty (.passwordSecret).name) }}
{{- fail "SMTP authentication needs a user name and a password. Set mail.user and mail.passwordSecret.name." }}
{{- end }}
{{- end }}
{{- with .tts }}
{{- if and (or .model (and .voices (not (include "cordboard.tts.isLocal" $))) (.apiKeySecret).name) (not .url) }}
{{- fail "the tts values need a text-to-speech service. Set tts.url." }}
{{- end }}
{{- end }}
{{- with .stt }}
{{- if and (or .model (.apiKeySecret).name (.fallback).url) (not (include "cordboard.stt.url" $)) }}
{{- fail "the stt values need a speech-to-text service. Set stt.url or whisper.enabled." }}
{{- end }}
{{- if and .url ($.Values.whisper).enabled }}
{{- fail "stt.url cannot be combined with whisper.enabled. Turn whisper.enabled off, or move the URL to stt.fallback.url." }}
{{- end }}
{{- if and (or (.fallback).model ((.fallback).apiKeySecret).name) (not (.fallback).url) }}
{{- fail "the stt.fallback values need a second speech-to-text service. Set stt.fallback.url." }}
{{- end }}
{{- if and (or (.embeddings).model ((.embeddings).apiKeySecret).name) (not (.embeddings).url) }}
{{- fail "the stt.embeddings values need an embeddings service. Set stt.embeddings.url." }}
{{- end }}
{{- end }}
{{- if and (or (.llm).model ((.llm).apiKeySecret).name) (not (.llm).url) }}
{{- fail "the llm values need a chat service. Set llm.url." }}
{{- end }}
{{- $postgres := (.database).postgres | default dict }}
{{- if and ((.database).sqlite).enabled ($postgres.urlSecret).name }}
{{- fail "a cluster has one history database. Remove database.sqlite.enabled or database.postgres.urlSecret.name." }}
{{- end }}
{{- if and ((.database).sqlite).enabled (gt (int (.workers).replicas) 1) }}
{{- fail "SQLite allows only one worker. Set workers.replicas to 0 or 1, or use database.postgres." }}
{{- end }}
{{- with include "cordboard.workers.autoscaling" $ | fromJson }}
{{- if (($.Values.database).sqlite).enabled }}
{{- fail "SQLite allows only one worker. Turn workers.autoscaling off, or use database.postgres." }}
{{- end }}
{{- if gt (int .min) (int .max) }}
{{- fail (printf "workers.autoscaling.min (%d) must not be greater than workers.autoscaling.max (%d)." (int .min) (int .max)) }}
{{- end }}
{{- end }}
{{- if and ($postgres.caSecret).name (not ($postgres.urlSecret).name) }}
{{- fail "database.postgres.caSecret needs a PostgreSQL URL. Set database.postgres.urlSecret.name." }}
{{- end }}
{{- $recording := .recording | default dict }}
{{- if and $recording.store (not (or ((.database).sqlite).enabled ($postgres.urlSecret).name)) }}
{{- fail "call recording needs the history database. Set database.sqlite.enabled or database.postgres.urlSecret.name." }}
{{- end }}
{{- if and $recording.store (not ($recording.masterKeySecret).name) }}
{{- fail "call recording needs a master key. Set recording.masterKeySecret.name to the Secret that has it. In a new installation, also set recording.masterKeySecret.create=true." }}
{{- end }}
{{- if and $recording.store ($recording.masterKeySecret).create (hasKey (.secrets | default dict) $recording.masterKeySecret.name) }}
{{- fail (printf "the Secret %s is defined in `secrets`, so the chart cannot also generate it. Turn recording.masterKeySecret.create off." $recording.masterKeySecret.name) }}
{{- end }}
{{- if and (or $recording.chunkStore $recording.secret ($recording.masterKeySecret).name) (not $recording.store) }}
{{- fail "the recording values need a store. Set recording.store." }}
{{- end }}
{{- $users := list }}
{{- range .certificates.users }}
{{- if has .name $users }}
{{- fail (printf "certificates.users lists %s twice. A user has one certificate and one role." .name) }}
{{- end }}
{{- $users = append $users .name }}
{{- end }}
{{- with .certificates.issuer }}
{{- if and (has (.group | default "") (list "" "cert-manager.io")) (not (has .kind (list "Issuer" "ClusterIssuer"))) }}
{{- fail (printf "certificates.issuer.kind is %s, which cert-manager does not define. Use Issuer or ClusterIssuer, or set certificates.issuer.group for an external issuer." .kind) }}
{{- end }}
{{- end }}
{{- end }}

{{- $fullname := include "cordboard.fullname" . }}
{{- $pod := dict "root" . "part" "node" "settings" .Values.nodes "metricsPort" 7001 "secrets" .Values.secrets }}
{{- $secretFiles := list }}
{{- $databaseEnv := list }}
{{- $credentials := list .Values.backups.secret }}
{{- if include "cordboard.workers.embedded" . }}
{{- $secretFiles = concat (include "cordboard.workers.secretFiles" . | fromJsonArray) (include "cordboard.database.secretFiles" . | fromJsonArray) }}
{{- $databaseEnv = include "cordboard.database.env" . | fromJsonArray }}
{{- if $databaseEnv }}
{{- $secretFiles = concat $secretFiles (include "cordboard.recording.secretFiles" . | fromJsonArray) }}
{{- $databaseEnv = concat $databaseEnv (include "cordboard.recording.workerEnv" . | fromJsonArray) }}
{{- $credentials = append $credentials (.Values.recording).secret }}
{{- end }}
{{- end }}
{{- $keyFiles := list }}
{{- with (.Values.nodes.secretsKeySecret).name }}
{{- $mount := dict "name" "secrets-keys" "mountPath" "/secrets-keys" "readOnly" true }}
{{- $items := list }}
{{- range $.Values.nodes.secretsKeySecret.keys | default (list "key-1") }}
{{- $items = append $items (dict "key" . "path" .) }}
{{- $keyFiles = append $keyFiles (printf "%s/%s" $mount.mountPath .) }}
{{- end }}
{{- $volume := dict "name" $mount.name "secret" (dict "secretName" . "defaultMode" 0440 "items" $items) }}
{{- $secretFiles = append $secretFiles (dict "volume" $volume "mount" $mount) }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $fullname }}-nodes
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes become ready only after they form a quorum, so they need DNS records before they are ready.
  publishNotReadyAddresses: true
  selector: {{- include "cordboard.selector" $pod | nindent 4 }}
  ports:
    - { name: grpc, port: 7000, protocol: TCP, targetPort: grpc }
    - { name: http, port: 7001, protocol: TCP, targetPort: http }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $fullname }}-node
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  serviceName: {{ $fullname }}-nodes
  replicas: {{ .Values.nodes.replicas }}
  # Pod ordinals match the node IDs, which start at n1.
  ordinals: { start: 1 }
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "cordboard.workloadSelector" $pod | nindent 6 }}
  template:
    metadata: {{- include "cordboard.pod.metadata" $pod | nindent 6 }}
    spec:
      {{- include "cordboard.pod.spec" $pod | nindent 6 }}
      # On SIGTERM a node transfers Raft leadership and flushes its data to disk.
      terminationGracePeriodSeconds: 60
      # Peer names are fully qualified, so skip the DNS search domains.
      dnsConfig: { options: [{ name: ndots, value: "1" }] }
      affinity:
        podAntiAffinity:
          {{- if eq .Values.nodes.apart "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "cordboard.selector" $pod | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "cordboard.selector" $pod | nindent 20 }}
          {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          {{- if eq (.Values.nodes.zones | default "preferred") "required" }}
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          {{- else }}
          whenUnsatisfiable: ScheduleAnyway
          {{- end }}
          labelSelector:
            matchLabels: {{- include "cordboard.selector" $pod | nindent 14 }}
      containers:
        - name: node
          {{- include "cordboard.container" . | nindent 10 }}
          args:
            - node
            - --id=n$(POD_INDEX)
            - --cluster={{ .Values.cluster }}
            - --dir=/data/node
            - --peers={{ include "cordboard.peers" . }}
            # Require all peers for bootstrap, so that nodes with wiped disks cannot create a second cluster.
            # --found-with is an alias of --bootstrap-quorum that the previous release's image also accepts.
            - --found-with=all
            - --grpc={{ include "cordboard.anyAddress" . }}:7000
            - --advertise=$(POD_NAME).{{ include "cordboard.node.domain" . }}:7000
            - --http={{ include "cordboard.anyAddress" . }}:7001
            - --tenant-shards={{ .Values.nodes.tenantShards }}
            - --cluster-ca=/certificates/ca.pem
            - --cluster-certificate=/certificates/n$(POD_INDEX).pem
            - --cluster-key=/certificates/n$(POD_INDEX).key
            - --log-format={{ .Values.log.format }}
            {{- with .Values.traces }}
            - --otlp={{ . }}
            {{- end }}
            {{- if not (include "cordboard.workers.embedded" .) }}
            # The node then ignores its SMTP and TTS settings, which the workers inherit.
            - --embedded-worker=false
            {{- end }}
            {{- with include "cordboard.nodes.flags" . | fromJsonArray }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_INDEX, valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } } }
            # Pods have a zone label since Kubernetes 1.35. On older versions, replicas are not spread across zones.
            - { name: CORDBOARD_ZONE, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } } }
            - { name: CORDBOARD_LOG, value: {{ .Values.log.filter | quote }} }
            # These variables configure `kubectl exec ... -- cordctl`.
            {{- include "cordboard.cordctl.env" . | nindent 12 }}
            {{- with $keyFiles }}
            # The previous release's image ignores this variable, but would refuse the flag.
            - { name: CORDBOARD_SECRETS_KEY, value: {{ join "," . | quote }} }
            {{- end }}
            {{- with $databaseEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
            {{- with .Values.nodes.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with compact $credentials }}
          # `cordctl backup restore` needs the object store's credentials.
          envFrom: [{{ range $index, $name := . }}{{ if $index }}, {{ end }}{ secretRef: { name: {{ $name }} } }{{ end }}]
          {{- end }}
          ports:
            - { name: grpc, containerPort: 7000, protocol: TCP }
            - { name: http, containerPort: 7001, protocol: TCP }
          # /health succeeds while the node is still loading its data, so no startup probe is needed.
          livenessProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources: {{- toYaml .Values.nodes.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: certificates, mountPath: /certificates, readOnly: true }
            # Temporary space for a backup that `cordctl` downloads.
            - { name: passing, mountPath: /tmp }
            {{- range $secretFiles }}
            - {{ toJson .mount }}
            {{- end }}
            {{- with .Values.nodes.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - { name: passing, emptyDir: {} }
        - name: certificates
          {{- include "cordboard.certificates.volume" (dict "root" . "part" "node" "letter" "n" "count" .Values.certificates.nodes "admin" true) | nindent 10 }}
        {{- range $secretFiles }}
        - {{ toJson .volume }}
        {{- end }}
        {{- with .Values.nodes.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.nodes.storage.class }}
        storageClassName: {{ . }}
        {{- end }}
        resources: { requests: { storage: {{ include "cordboard.storage.initialSize" . }} } }
{{- include "cordboard.serviceAccount" $pod }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $fullname }}-nodes
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  # A shard with three replicas keeps its quorum only if at most one node is down.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "cordboard.selector" $pod | nindent 6 }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $fullname }}-nodes
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "cordboard.selector" $pod | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Gateways connect from host IP addresses, which no pod selector matches. mTLS controls access instead.
    - ports: [{ port: grpc }]
    # Health probes and Prometheus use this port.
    - ports: [{ port: http }]
{{- end }}

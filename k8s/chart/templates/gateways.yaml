{{- $fullname := include "cordboard.fullname" . }}
{{- $namespace := include "cordboard.gateways.namespace" . }}
{{- $settings := .Values.gateways }}
{{- $recording := .Values.recording | default dict }}
{{- $spoolClaim := include "cordboard.recording.spoolClaim" . | fromJson }}
{{- $pod := dict "root" . "part" "gateway" "settings" $settings "metricsPort" 7061 "secrets" $settings.secrets "namespace" $namespace "usesKubernetesApi" $settings.externalAddress }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $fullname }}-gateways
  namespace: {{ $namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- include "cordboard.selector" $pod | nindent 4 }}
  ports:
    - { name: http, port: 7061, protocol: TCP, targetPort: http }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $fullname }}-gateway
  namespace: {{ $namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  serviceName: {{ $fullname }}-gateways
  {{- if not $settings.autoscaling.enabled }}
  replicas: {{ $settings.replicas }}
  {{- else }}
  {{- /* If the field left the manifest, Kubernetes would reset it to 1 and delete the other gateways at once. */}}
  {{- with (include "cordboard.live.gateways" . | fromJson).spec }}
  replicas: {{ .replicas }}
  {{- end }}
  {{- end }}
  # Pod ordinals match the gateway IDs, which start at g1.
  ordinals: { start: 1 }
  podManagementPolicy: Parallel
  # Let phones connect to a restarted gateway again before the next one restarts.
  minReadySeconds: {{ .Values.gateways.minReadySeconds | default 60 }}
  selector:
    matchLabels: {{- include "cordboard.workloadSelector" $pod | nindent 6 }}
  template:
    metadata: {{- include "cordboard.pod.metadata" $pod | nindent 6 }}
    spec:
      {{- include "cordboard.pod.spec" $pod | nindent 6 }}
      # On SIGTERM a gateway hands over its calls and uploads its spool, so the grace period must exceed --drain-ms.
      terminationGracePeriodSeconds: {{ add $settings.drainSeconds 15 }}
      {{- if eq $settings.network "host" }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      dnsConfig: { options: [{ name: ndots, value: "1" }] }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "cordboard.selector" $pod | nindent 14 }}
      containers:
        - name: gateway
          {{- include "cordboard.container" . | nindent 10 }}
          args:
            - gateway
            - --id=g$(POD_INDEX)
            - --nodes={{ include "cordboard.bootstrap.addresses" . }}
            - --sip={{ include "cordboard.podAddress" . }}:{{ $settings.sipPort }}
            {{- with $settings.advertise }}
            - --advertise={{ . }}
            {{- end }}
            {{- if $settings.externalAddress }}
            - --machine=$(MACHINE)
            {{- end }}
            {{- if $settings.advertiseRtp }}
            - --advertise-rtp={{ $settings.advertiseRtp }}
            {{- else if $settings.loadBalancer.enabled }}
            # RTP goes directly to the pod, not through the load balancer.
            - --advertise-rtp=$(POD_IP)
            {{- if $settings.externalAddress }}
            - --machine-rtp
            {{- end }}
            {{- end }}
            - --rtp-first={{ $settings.rtp.first }}
            - --rtp-last={{ $settings.rtp.last }}
            {{- if $settings.tls.secret }}
            - --tls-listen={{ include "cordboard.podAddress" . }}:{{ $settings.tls.port }}
            - --tls-certificate=/sip-certificate/tls.crt
            - --tls-key=/sip-certificate/tls.key
            {{- end }}
            {{- if $settings.tls.webSocketPort }}
            - --wss-listen={{ include "cordboard.podAddress" . }}:{{ $settings.tls.webSocketPort }}
            {{- if and .Values.desk.phones .Values.desk.host }}
            - --ws-origins=https://{{ .Values.desk.host }}
            {{- end }}
            {{- end }}
            {{- if $recording.store }}
            - {{ printf "--recording-store=%s" $recording.store | quote }}
            {{- with $recording.chunkStore }}
            - {{ printf "--recording-chunk-store=%s" . | quote }}
            {{- end }}
            - --recording-spool=/recording-spool/g$(POD_INDEX)
            - --recording-spool-mib={{ include "cordboard.recording.spoolMiB" . }}
            {{- end }}
            - --grpc={{ include "cordboard.podAddress" . }}:7060
            - --http={{ include "cordboard.podAddress" . }}:7061
            - --drain-ms={{ mul $settings.drainSeconds 1000 }}
            - --cluster-ca=/certificates/ca.pem
            - --cluster-certificate=/certificates/g$(POD_INDEX).pem
            - --cluster-key=/certificates/g$(POD_INDEX).key
            - --log-format={{ .Values.log.format }}
            {{- with .Values.traces }}
            - --otlp={{ . }}
            {{- end }}
            {{- with $settings.flags }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          env:
            - { name: POD_INDEX, valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } } }
            # With host networking, the pod IP is the machine's IP address.
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            {{- if $settings.externalAddress }}
            - { name: MACHINE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            {{- end }}
            - { name: CORDBOARD_LOG, value: {{ .Values.log.filter | quote }} }
            {{- with $settings.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $recording.secret }}
          envFrom: [{ secretRef: { name: {{ . }} } }]
          {{- end }}
          ports:
            # With host networking, these ports keep the scheduler from placing two gateways on one machine.
            - { name: sip, containerPort: {{ $settings.sipPort }}, protocol: UDP }
            - { name: sip-tcp, containerPort: {{ $settings.sipPort }}, protocol: TCP }
            {{- if $settings.tls.secret }}
            - { name: sips, containerPort: {{ $settings.tls.port }}, protocol: TCP }
            {{- end }}
            {{- if $settings.tls.webSocketPort }}
            - { name: wss, containerPort: {{ $settings.tls.webSocketPort }}, protocol: TCP }
            {{- end }}
            - { name: http, containerPort: 7061, protocol: TCP }
          livenessProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources: {{- toYaml $settings.resources | nindent 12 }}
          volumeMounts:
            - { name: certificates, mountPath: /certificates, readOnly: true }
            {{- if $settings.tls.secret }}
            - { name: sip-certificate, mountPath: /sip-certificate, readOnly: true }
            {{- end }}
            {{- if $recording.store }}
            - { name: recording-spool, mountPath: /recording-spool }
            {{- end }}
            {{- with $settings.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: certificates
          {{- include "cordboard.certificates.volume" (dict "root" . "part" "gateway" "letter" "g" "count" .Values.certificates.gateways) | nindent 10 }}
        {{- with $settings.tls.secret }}
        - name: sip-certificate
          secret: { secretName: {{ . }}, defaultMode: 0440 }
        {{- end }}
        {{- if and $recording.store (not $spoolClaim) }}
        - {{ include "cordboard.recording.spoolVolume" . }}
        {{- end }}
        {{- with $settings.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- with $spoolClaim }}
  volumeClaimTemplates:
    - metadata: { name: recording-spool }
      spec: {{ toJson . }}
  {{- end }}
{{- include "cordboard.serviceAccount" $pod }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $fullname }}-gateways
  namespace: {{ $namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  # An evicted gateway hands its calls to the remaining gateways.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "cordboard.selector" $pod | nindent 6 }}
{{- if $settings.externalAddress }}
{{- $name := printf "%s-%s" $namespace $fullname }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [nodes], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "cordboard.serviceAccount.name" $pod }}, namespace: {{ $namespace }} }
{{- end }}
{{- if $settings.autoscaling.enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $fullname }}-gateway
  namespace: {{ $namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: StatefulSet, name: {{ $fullname }}-gateway }
  minReplicas: {{ $settings.autoscaling.min }}
  maxReplicas: {{ $settings.autoscaling.max }}
  metrics:
    - type: Resource
      resource: { name: cpu, target: { type: Utilization, averageUtilization: {{ $settings.autoscaling.cpuPercent }} } }
    {{- with $settings.autoscaling.mediaLoadPercent }}
    - type: Pods
      pods:
        metric: { name: cordboard_gateway_media_load_ratio }
        target: { type: AverageValue, averageValue: {{ mul . 10 }}m }
    {{- end }}
  behavior:
    # Remove one gateway at a time, and only after sustained low load, because each must first hand over its calls.
    scaleDown:
      stabilizationWindowSeconds: 600
      policies: [{ type: Pods, value: 1, periodSeconds: {{ add $settings.drainSeconds 30 }} }]
{{- end }}

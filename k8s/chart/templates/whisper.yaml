{{/* The local speech engine. Its image contains the models and the voices, so it needs neither a volume nor the internet. */}}
{{- if (.Values.whisper).enabled }}
{{- $settings := .Values.whisper }}
{{- include "cordboard.requireDefaults" (dict "name" "whisper" "section" $settings "key" "image") }}
{{- $name := printf "%s-whisper" (include "cordboard.fullname" .) }}
{{- $pod := dict "root" . "part" "whisper" "settings" $settings }}
{{- $repository := $settings.image.repository | default (printf "%s-whisper" .Values.image.repository) }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  selector: {{- include "cordboard.selector" $pod | nindent 4 }}
  ports:
    - { name: http, port: 8178, protocol: TCP, targetPort: http }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  replicas: {{ $settings.replicas }}
  # Start each new pod before stopping an old one, so that callers always find an engine.
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  selector:
    matchLabels: {{- include "cordboard.workloadSelector" $pod | nindent 6 }}
  template:
    metadata: {{- include "cordboard.pod.metadata" $pod | nindent 6 }}
    spec:
      {{- include "cordboard.pod.spec" $pod | nindent 6 }}
      # As process 1, the engine ignores SIGTERM. It answers the callers who are waiting, and is then killed. Workers
      # repeat an interrupted transcript.
      terminationGracePeriodSeconds: 10
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          # Ignore pods of the previous revision during a rolling update.
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: {{- include "cordboard.selector" $pod | nindent 14 }}
        {{- end }}
      containers:
        - name: whisper
          image: {{ $repository }}:{{ $settings.image.tag | default (include "cordboard.version" .) }}
          {{- include "cordboard.containerSettings" . | nindent 10 }}
          # The engine's own defaults follow the machine's cores instead of the pod's share of them.
          args: [--processes={{ $settings.processes }}, --threads={{ $settings.threads }}]
          ports:
            - { name: http, containerPort: 8178, protocol: TCP }
          # The engine answers only after it has loaded the model.
          startupProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          resources: {{- toYaml $settings.resources | nindent 12 }}
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "cordboard.selector" $pod | nindent 6 }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "cordboard.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "cordboard.selector" $pod | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The engine has no authentication, so only workers may connect. Kubernetes always admits the kubelet's probes.
    - from:
        - podSelector: {{- include "cordboard.componentSelector" (dict "root" . "parts" (include "cordboard.workers.parts" . | fromJsonArray)) | nindent 12 }}
      ports: [{ port: http }]
{{- end }}
{{- end }}

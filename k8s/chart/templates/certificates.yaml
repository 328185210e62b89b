{{/* Without cert-manager, a Job creates the CA and the certificates, and a CronJob renews them. */}}
{{- if not .Values.certificates.issuer.name }}
{{- $fullname := include "cordboard.fullname" . }}
{{- $name := printf "%s-certificates" $fullname }}
{{- $pod := dict "root" . "part" "certificates" "settings" .Values.jobs "usesKubernetesApi" true }}
{{- include "cordboard.serviceAccount" $pod }}
{{- $ownSecrets := list "authority" "nodes" "desks" "workers" }}
{{- range .Values.certificates.users }}
{{- $ownSecrets = append $ownSecrets (printf "user-%s" .name) }}
{{- end }}
{{- range $namespace, $secrets := dict .Release.Namespace $ownSecrets (include "cordboard.gateways.namespace" .) (list "gateways") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ $namespace }}
  labels: {{- include "cordboard.labels" $ | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames:
      {{- range $secrets }}
      - {{ $fullname }}-{{ . }}
      {{- end }}
  # Kubernetes RBAC cannot restrict `create` by resource name.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ $namespace }}
  labels: {{- include "cordboard.labels" $ | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace }} }
{{- end }}
---
{{ include "cordboard.repeatedJob" (dict "root" . "name" $name "schedule" "17 3 * * 1" "pod" (include "cordboard.certificates.pod" $pod)) }}
{{- end }}

{{- define "cordboard.certificates.pod" -}}
metadata: {{- include "cordboard.pod.metadata" . | nindent 2 }}
spec:
  restartPolicy: OnFailure
  {{- include "cordboard.pod.spec" . | nindent 2 }}
  {{- with .root }}
  containers:
    - name: certificates
      {{- include "cordboard.container" . | nindent 6 }}
      args:
        - certs
        - kubernetes
        - --cluster={{ .Values.cluster }}
        - --name={{ include "cordboard.fullname" . }}
        - --nodes={{ .Values.certificates.nodes }}
        - --gateways={{ .Values.certificates.gateways }}
        # All desk pods share one certificate.
        - --desks=1
        {{- if include "cordboard.workers.enabled" . }}
        - --workers=1
        {{- end }}
        {{- range .Values.certificates.users }}
        - --user={{ .name }}={{ .role }}
        {{- end }}
        - --gateway-namespace={{ include "cordboard.gateways.namespace" . }}
        # Only the previous release's image needs a working directory.
        - --dir=/work
      env:
        # The previous release's image would reject this setting as a flag.
        - { name: CORDBOARD_NODE_HOSTS, value: {{ include "cordboard.node.hosts" . | quote }} }
      resources: {{- include "cordboard.job.resources" . | nindent 8 }}
      volumeMounts:
        - { name: work, mountPath: /work }
  volumes:
    - { name: work, emptyDir: { medium: Memory, sizeLimit: 8Mi } }
  {{- end }}
{{- end }}

# The default values of the previous release's chart. `helm upgrade --reuse-values` uses them instead of the current ones.
cluster: cordboard
image:
  repository: localhost/cordboard
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []
nodes:
  createNamespace: false
  replicas: 3
  tenantShards: 1
  storage: {size: 20Gi, class: ''}
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 2Gi}
  apart: required
  nodeSelector: {}
  tolerations: []
  annotations: {}
  flags: []
  env: []
gateways:
  replicas: 2
  namespace: ''
  createNamespace: true
  network: host
  advertise: ''
  externalAddress: false
  advertiseRtp: ''
  sipPort: 5060
  rtp: {first: 10000, last: 19999}
  tls: {secret: '', port: 5061, webSocketPort: 0}
  loadBalancer:
    enabled: false
    annotations: {}
    sourceRanges: []
  drainSeconds: 60
  autoscaling: {enabled: false, min: 2, max: 10, cpuPercent: 60}
  resources:
    requests: {cpu: 500m, memory: 256Mi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  annotations: {}
  flags: []
  env: []
desk:
  replicas: 2
  host: ''
  tls: {secret: ''}
  ingress:
    enabled: true
    class: ''
    annotations: {}
  loadBalancer:
    enabled: false
    annotations: {}
    sourceRanges: []
  phones: []
  resources:
    requests: {cpu: 100m, memory: 64Mi}
    limits: {memory: 512Mi}
  nodeSelector: {}
  tolerations: []
  annotations: {}
  flags: []
  env: []
certificates:
  issuer: {name: '', kind: ClusterIssuer}
  nodes: 9
  gateways: 20
backups:
  to: ''
  schedule: 7 2 * * *
  keep: 30
  secret: ''
  claim: ''
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 512Mi}
log: {format: json, filter: info}
traces: ''
monitoring: {dashboards: false, operator: false}
networkPolicy: {enabled: true}
clusterDomain: cluster.local

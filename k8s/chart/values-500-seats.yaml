# Resources for 500 agents who all talk and are all recorded, as docs/guides/sres/sizing.md calculates them. Add this file after
# values-production.yaml. The speech engine is sized separately; see docs/guides/storage/speech-engines.md.

nodes:
  resources:
    requests: { cpu: "1", memory: 2Gi }

gateways:
  # One of them is the spare that takes over when another fails. Each needs its own machine.
  replicas: 3
  resources:
    requests: { cpu: "2", memory: 1Gi }

desk:
  replicas: 2
  resources:
    requests: { cpu: "1", memory: 128Mi }

workers:
  replicas: 2
  flags: [--recording-threads=1]
  resources:
    requests: { cpu: "1", memory: 1Gi }

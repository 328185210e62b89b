# Resources for 5,000 agents who all talk and are all recorded, as docs/guides/sres/sizing.md calculates them. Add this file after
# values-production.yaml. The speech engine is sized separately; see docs/guides/storage/speech-engines.md.

nodes:
  resources:
    requests: { cpu: "2", memory: 4Gi }

gateways:
  # One of them is the spare that takes over when another fails. Each needs its own machine.
  replicas: 12
  resources:
    requests: { cpu: "2", memory: 1Gi }

desk:
  replicas: 2
  resources:
    requests: { cpu: "1", memory: 256Mi }

workers:
  # Each may open 24 connections to PostgreSQL, so raise its max_connections to at least 150.
  replicas: 5
  flags: [--recording-threads=4]
  resources:
    requests: { cpu: "4", memory: 1Gi }

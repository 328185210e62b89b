# Values for a highly available contact centre that records and transcribes its calls, with PostgreSQL and an object store.
#
# Use this file unchanged, and put what belongs to your site in two files of your own, as docs/guides/sres/production.md shows:
#
#   site.yaml      image.repository, recording.store, backups.to and backups.secret
#   secrets.yaml   the Secrets cordboard-database, cordboard-store, cordboard-backups and cordboard-secrets-key
#
# values.yaml describes every value. These values suit about 50 seats. For more, add values-500-seats.yaml or
# values-5000-seats.yaml, or follow docs/guides/sres/sizing.md.

# Kubernetes evicts other pods before those that carry calls.
priorityClasses: { create: true }

nodes:
  # Three nodes keep their quorum when one fails. Each needs its own machine.
  replicas: 3
  apart: required
  # Set this to `required` if you have three availability zones, so that the loss of one never takes two nodes.
  zones: preferred
  # BACK UP this Secret. Its key encrypts the stored secrets and the seeds of the users' authenticator apps.
  secretsKeySecret: { name: cordboard-secrets-key }
  resources:
    # While the database is away, waiting records may take half of the limit. That lasts nine hours at 29 calls a second.
    limits: { memory: 4Gi }

gateways:
  # When a gateway fails, the other takes over its calls, so each must be able to carry all of them.
  replicas: 2
  # Set this to true in a cloud whose machines have their public address behind 1:1 NAT. Otherwise calls have no audio.
  externalAddress: false

workers:
  # Separate workers keep the encoding of recordings away from call routing, and the master key and the database's
  # password away from the nodes.
  replicas: 2
  resources:
    requests: { cpu: 500m, memory: 256Mi }

database:
  postgres:
    # BACK UP the database. It holds the contact history, the transcripts and the index of the recordings.
    urlSecret: { name: cordboard-database, key: url }
    # With a CA, workers require TLS and verify the server's name.
    caSecret: { name: cordboard-database, key: ca.crt }

recording:
  # BACK UP the bucket in recording.store, for example by replicating it to another region.
  # Its credentials are in this Secret, in both namespaces. With cloud workload identity, set the name to "" and
  # annotate the service accounts of the workers and the gateways instead.
  secret: cordboard-store
  # BACK UP this Secret, apart from the bucket. No recording can be played without it. A Job creates it once, and no
  # upgrade, uninstall or reinstall changes it.
  masterKeySecret: { name: cordboard-master-key, create: true }
  spool:
    # Audio waits here while the bucket is unreachable. A recorded call needs 1.1 MiB a minute, so this lasts for about 15
    # minutes with 500 calls on one gateway. Choose the size before you install, because the claims are hard to change.
    sizeMiB: 8192
    # Each gateway gets a volume of twice that size, so that the audio survives its pod.
    persistence: { enabled: true }

backups:
  # A CronJob saves the configuration, the voicemail and the statistics to backups.to every night. The nodes get this
  # Secret too, so name one in site.yaml whose key cannot reach the recordings.
  secret: cordboard-store

whisper:
  # Speech is transcribed and prompts are spoken inside the cluster, so no audio goes to a third party. To use hosted
  # engines instead, turn this off and set stt.url and tts.url.
  enabled: true
  replicas: 2

networkPolicy:
  enabled: true
  # Each pod may open only the connections that its role needs. The default rules limit the ports of the database and the
  # object store, but not their addresses. A CRM or mail server on a private address needs an entry in `external`.
  egress: { enabled: true }

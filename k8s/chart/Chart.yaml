apiVersion: v2
name: cordboard
description: A highly available SIP contact centre with ACD queues, IVR, voicemail and a web application for agents.
type: application
version: 0.2.0
appVersion: 0.2.0
# The chart needs the pod-index label, which Kubernetes 1.28 introduced.
kubeVersion: ">=1.28.0-0"

"""Tests of the Helm chart that need no Kubernetes cluster. manifests.py runs them."""

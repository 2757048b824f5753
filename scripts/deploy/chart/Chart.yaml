apiVersion: v2
name: syncline
description: Gives every pod of a Deployment the same upload folder, on a local disk.
version: 1.8.0
kubeVersion: ">= 1.29.0-0" # sidecar containers

# See cli/manual/kubernetes.md.

# The image of `scripts/package --image`, in a registry of yours. Required.
image: ""
imagePullPolicy: IfNotPresent

# A Secret of yours. Its entry "key" is the output of `syncline key new`. With metrics, its entry
# "http-token" is one word of at least 16 characters.
secret: syncline

# The user and the group of your application. All nodes run as these.
user: 33
group: 33

# Seconds for a stopping pod: first for your application, then for the node to hand over.
applicationGraceSeconds: 30
handOverSeconds: 25

# Seconds between two readiness probes, and for one of them.
probeSeconds: 5
probeTimeoutSeconds: 10
# How long a new pod may take to get all files.
fillSeconds: 3600

# The persistent members. They keep the files while no other pod runs.
archive:
  replicas: 1
  # Lets a new farm start with an empty folder. Turn it off once you have files: after the loss of
  # all disks, the site then waits for your backup.
  bootstrap: true
  size: 10Gi
  storageClass: null # the cluster's default
  resources:
    requests: {cpu: 50m, memory: 128Mi}
  nodeSelector: {}
  tolerations: []

# What the patch adds to your Deployment.
sidecar:
  container: app # the name of your application's container
  mountPath: /var/www/html/wp-content/uploads
  volume:
    emptyDir: {}
  resources:
    requests: {cpu: 50m, memory: 128Mi}

# Lets a drain take one member at a time. Turn it off if your pods have a budget already:
# Kubernetes evicts no pod that is in two budgets.
disruptionBudget: true

metrics:
  enabled: false # the archive answers on port 7441, to those who have the token
  serviceMonitor: false # for the Prometheus operator

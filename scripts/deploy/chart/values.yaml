# See cli/manual/containers.md.

# Where the copies are. sidecar: in each pod of your site. daemonSet: on each machine, so that a new
# pod copies nothing. Take daemonSet for a large folder.
mode: sidecar

# The image of `scripts/package --image`, in a registry of yours. Required.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: [] # such as [{name: registry}]; the patch gives them to your pods as well

# A Secret of yours. Its entry "key" is the output of `syncline key new`. With metrics, its entry
# "http-token" is one word of at least 16 characters.
secret: syncline

# The user and the group of your application. All servers run as these.
user: 33
group: 33

# More variables for all servers, such as [{name: SYNCLINE_LOG, value: debug}].
extraEnv: []

# More folders than the first, such as [{name: media, mountPath: /var/www/media}].
moreFolders: []

# Seconds for a stopping pod: first for your application, then to hand its files over.
applicationGraceSeconds: 30
handOverSeconds: 25

# Seconds between two readiness probes, and for one of them.
probeSeconds: 5
probeTimeoutSeconds: 10
# How long a new pod may wait for all files.
fillSeconds: 3600

# The persistent servers. They keep the files and their history while no other pod runs.
archive:
  replicas: 1
  # Room for all folders and their history. Helm cannot change it later.
  size: 200Gi
  storageClass: null # the cluster's default
  # Only for a site that you can throw away: it starts with an empty folder, also after the loss of
  # all disks. Otherwise run `syncline bootstrap` once.
  bootstrap: false
  extraEnv: []
  resources:
    requests: {cpu: 50m, memory: 128Mi}
  nodeSelector: {}
  tolerations: []

# What the patch adds to your Deployment.
sidecar:
  container: app # the name of your application's container
  mountPath: /var/www/html/wp-content/uploads # of the first folder
  # These three are for the mode sidecar.
  volume:
    emptyDir: {}
  # The patch sets the Cluster Autoscaler's annotation safe-to-evict-local-volumes. If your pods
  # have that annotation already, list its volumes here, such as [tmp].
  safeToEvictVolumes: []
  resources:
    requests: {cpu: 50m, memory: 128Mi}

# For the mode daemonSet.
daemonSet:
  # The directory on each machine. The default is /var/lib/syncline-NAMESPACE-RELEASE. With
  # SELinux, label it so that containers may use it.
  path: ""
  # Lets root give that directory to `user`. Turn it off if your machines come with PATH and
  # PATH/site, owned by that user. The pods then meet the standard "restricted".
  makeDirectory: true
  # The namespace of your site, if it is not that of this release. It needs its own pull secret.
  siteNamespace: ""
  # How long requests wait for a server that restarts. Web servers give up after 30 seconds.
  holdSeconds: 25
  # The DaemonSet must run on every machine that may get a pod of your site.
  nodeSelector: {}
  tolerations: []
  # Set this to system-node-critical on spot machines, and wherever machines shut down without a
  # drain. The kubelet then stops Syncline after your site's pods, and not together with them.
  # Its shutdownGracePeriodCriticalPods limits the time that Syncline has for its handover.
  priorityClassName: ""
  resources:
    requests: {cpu: 50m, memory: 128Mi}
  # For the relay in each pod of your site.
  relayResources:
    requests: {cpu: 10m, memory: 16Mi}

# The name of your Deployment. Only for `helm template`, which then prints a Kustomize component.
kustomizeFor: ""

# Lets a drain take one server at a time. In the mode sidecar, turn it off if your pods have a
# budget already: Kubernetes evicts no pod that is in two budgets.
disruptionBudget: true

networkPolicy:
  # Lets the chart's own pods talk only to the other servers and to DNS.
  enabled: false
  # Allows the same for your pods, in the mode sidecar. Set it only if they have policies for both
  # directions already. Otherwise it would shut out their visitors and their database.
  sitePods: false
  # Who may read the metrics, as in a policy's `from`. Empty: whoever has the token.
  metricsFrom: []

metrics:
  enabled: false # the archive answers on port 7441, to those who have the token
  serviceMonitor: false # for the Prometheus operator

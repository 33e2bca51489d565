# The pools outside the cluster, by a name of your choice. The name is part of every PersistentVolume, so keep it.
# A volume needs an entry only if the driver is to create claims on it.
pools: {}
#  main:
#    servers: [server1, server2]
#    volumes:
#      data:
#        directory: /k8s
#        token: ...        # from: gluster volume provisioner data add k8s /k8s

# The image of tools/image. The default tag is the chart's version.
image:
  repository: localhost/ashlar-csi
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
  # Those that the image was built for. The driver's pods avoid other nodes. An empty list allows all.
  architectures: [amd64]

# A sidecar without an image is left out. Before Kubernetes 1.34, use csi-provisioner v5.3.0 and csi-resizer v1.14.0.
sidecars:
  provisioner: registry.k8s.io/sig-storage/csi-provisioner:v6.4.1
  resizer: registry.k8s.io/sig-storage/csi-resizer:v2.3.1
  snapshotter: registry.k8s.io/sig-storage/csi-snapshotter:v8.7.1

kubeletDir: /var/lib/kubelet

# It is created if a pool has a volume.
storageClass:
  create: true
  name: ashlar
  isDefault: false
  reclaimPolicy: Delete
  parameters: {}    # pool, volume, uid, gid and mode
  mountOptions: []

# The resource definitions and the snapshot controller of Kubernetes must be installed first.
snapshots:
  enabled: false
  className: ashlar
  deletionPolicy: Delete

credentials:
  # For secured pools: a Secret in the release's namespace with the key VOLNAME.pem for each volume.
  # If several pools have a volume of that name, the key is SERVER.VOLNAME.pem, with one of the pool's servers.
  secretName: ""

tls:
  # A Secret in the release's namespace with the keys glusterfs.pem, glusterfs.key and glusterfs.ca.
  secretName: ""
  # Whether the servers have the file secure-access.
  management: false

controller:
  nodeSelector: {}
  tolerations: []
  resources: {}

# The selector and the tolerations also apply to the mounter.
node:
  nodeSelector: {}
  tolerations:
    - operator: Exists
  resources: {}

# Its container runs the clients of all volumes on the node, so a memory limit must allow for their caches.
mounter:
  resources: {}

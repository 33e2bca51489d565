apiVersion: v2
name: ashlar-csi
description: Persistent volumes on Ashlar and GlusterFS pools
version: 0.6.0
kubeVersion: ">=1.26.0-0"

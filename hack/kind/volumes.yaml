# The volumes are in a folder that all nodes share. So a pod keeps its data when it moves to another node, as in a cloud.
{apiVersion: v1, kind: PersistentVolume, metadata: {name: local-1}, spec: {storageClassName: standard, capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/pv/1}}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: local-2}, spec: {storageClassName: standard, capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/pv/2}}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: local-3}, spec: {storageClassName: standard, capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/pv/3}}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: local-4}, spec: {storageClassName: standard, capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/pv/4}}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: local-5}, spec: {storageClassName: standard, capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/pv/5}}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: local-6}, spec: {storageClassName: standard, capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/pv/6}}}

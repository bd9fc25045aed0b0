---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    api-approved.kubernetes.io: unapproved, the group is that of the paper's labels
    controller-gen.kubebuilder.io/version: v0.21.0
  name: virtualnodeslices.loadbalance.k8s.io
spec:
  group: loadbalance.k8s.io
  names:
    categories:
    - loadbalance
    kind: VirtualNodeSlice
    listKind: VirtualNodeSliceList
    plural: virtualnodeslices
    shortNames:
    - vnslice
    singular: virtualnodeslice
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.watchGroup
      name: Group
      type: string
    - jsonPath: .spec.member
      name: Member
      type: string
    - jsonPath: .spec.counts.owned
      name: Owned
      type: integer
    - jsonPath: .spec.counts.incoming
      name: Incoming
      type: integer
    - jsonPath: .spec.counts.draining
      name: Draining
      type: integer
    - jsonPath: .spec.epoch
      name: Epoch
      type: integer
    - description: Behind Epoch while the member catches up
      jsonPath: .status.settled
      name: Settled
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.session
      name: Session
      priority: 1
      type: string
    - jsonPath: .status.leaving
      name: Leaving
      priority: 1
      type: boolean
    - jsonPath: .spec.owned
      name: VNs
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          VirtualNodeSlice has the shards (Virtual Nodes) of one member of a WatchGroup. The coordinator writes the spec, and the member the status. Each
          write fails if the object has changed since it was read.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: VirtualNodeSliceSpec has the shards of one session of a member.
              The coordinator writes it.
            properties:
              claim:
                description: Claim identifies the coordinator that has written the
                  slice.
                maxLength: 253
                type: string
              counts:
                description: Counts are the sizes of the sets, for kubectl get.
                properties:
                  draining:
                    description: Draining is the number of shards in spec.draining.
                    format: int32
                    type: integer
                  incoming:
                    description: Incoming is the number of shards in spec.incoming.
                    format: int32
                    type: integer
                  owned:
                    description: Owned is the number of shards in spec.owned.
                    format: int32
                    type: integer
                required:
                - draining
                - incoming
                - owned
                type: object
              draining:
                description: Draining has the shards that the member has to release.
                  It starts no new reconcile there, and finishes the running ones.
                items:
                  description: Order has shards that the member has to list, or to
                    drain. The epoch identifies it.
                  properties:
                    epoch:
                      description: Epoch is the epoch in which the coordinator gave
                        the order.
                      format: int64
                      type: integer
                    virtualNodes:
                      description: |-
                        VirtualNodeSet is a set of shards as ascending ranges, for example "0-4,7". With Balanced assignment it takes a few bytes, and at
                        most 300 kB: for every second one of 100,000 shards.
                      maxLength: 600000
                      pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                      type: string
                  required:
                  - epoch
                  - virtualNodes
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
              epoch:
                description: Epoch is the number of the last change of the slice.
                format: int64
                minimum: 0
                type: integer
              grants:
                description: Grants have the versions that must be in the member's
                  cache before it starts to reconcile new shards of Owned.
                items:
                  description: Grant makes a member the owner of some shards.
                  properties:
                    epoch:
                      description: Epoch is the epoch in which the member became the
                        owner.
                      format: int64
                      type: integer
                    known:
                      description: |-
                        Known has the resourceVersions that must be in the member's caches before it may start. If it is missing, they are unknown, and the
                        member lists the objects.
                      properties:
                        versions:
                          additionalProperties:
                            type: string
                          description: |-
                            Versions has keys such as "resource.group", or "resource" for the core group. If the member is limited to namespaces,
                            "/namespace" follows.
                          type: object
                      type: object
                    virtualNodes:
                      description: |-
                        VirtualNodeSet is a set of shards as ascending ranges, for example "0-4,7". With Balanced assignment it takes a few bytes, and at
                        most 300 kB: for every second one of 100,000 shards.
                      maxLength: 600000
                      pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                      type: string
                  required:
                  - epoch
                  - virtualNodes
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
              incoming:
                description: Incoming has the shards that the member will own soon.
                  It lists and watches their objects already.
                items:
                  description: Order has shards that the member has to list, or to
                    drain. The epoch identifies it.
                  properties:
                    epoch:
                      description: Epoch is the epoch in which the coordinator gave
                        the order.
                      format: int64
                      type: integer
                    virtualNodes:
                      description: |-
                        VirtualNodeSet is a set of shards as ascending ranges, for example "0-4,7". With Balanced assignment it takes a few bytes, and at
                        most 300 kB: for every second one of 100,000 shards.
                      maxLength: 600000
                      pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                      type: string
                  required:
                  - epoch
                  - virtualNodes
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
              member:
                description: 'Member is the member''s name in the group: the name
                  of its Pod, if it runs in one.'
                maxLength: 189
                minLength: 1
                type: string
              owned:
                description: Owned has the shards whose objects the member reconciles.
                maxLength: 600000
                pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                type: string
              session:
                description: Session is the holder of the member's Lease to which
                  the spec applies. Other sessions ignore it.
                maxLength: 253
                type: string
              watchGroup:
                description: WatchGroup is the name of the group, in the same namespace.
                maxLength: 63
                minLength: 1
                type: string
            required:
            - epoch
            - member
            - watchGroup
            type: object
            x-kubernetes-validations:
            - message: watchGroup is immutable
              rule: self.watchGroup == oldSelf.watchGroup
            - message: member is immutable
              rule: self.member == oldSelf.member
          status:
            description: VirtualNodeSliceStatus is written by the member. The coordinator
              ignores it if its session differs from spec.session.
            properties:
              address:
                description: Address is the host:port at which other members reach
                  this one. No decision depends on it.
                maxLength: 261
                type: string
              epoch:
                description: Epoch is the last epoch of the slice that the member
                  has handled.
                format: int64
                type: integer
              leaving:
                description: 'Leaving is set by a member that is about to stop: its
                  shards move to other members.'
                type: boolean
              released:
                description: Released has the shards of spec.draining in which the
                  member has finished all reconciles.
                items:
                  description: Release has shards in which the member has finished
                    all reconciles, and starts no new ones.
                  properties:
                    epoch:
                      description: Epoch is the epoch of the order in spec.draining.
                      format: int64
                      type: integer
                    known:
                      description: Known has the resourceVersions that the next owner
                        has to reach. The coordinator copies it into that member's
                        grant.
                      properties:
                        versions:
                          additionalProperties:
                            type: string
                          description: |-
                            Versions has keys such as "resource.group", or "resource" for the core group. If the member is limited to namespaces,
                            "/namespace" follows.
                          type: object
                      type: object
                    virtualNodes:
                      description: |-
                        VirtualNodeSet is a set of shards as ascending ranges, for example "0-4,7". With Balanced assignment it takes a few bytes, and at
                        most 300 kB: for every second one of 100,000 shards.
                      maxLength: 600000
                      pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                      type: string
                  required:
                  - epoch
                  - virtualNodes
                  type: object
                maxItems: 100000
                type: array
                x-kubernetes-list-type: atomic
              session:
                description: Session is the session of the member that has written
                  the status.
                maxLength: 253
                type: string
              settled:
                description: Settled is the last epoch for which the member's caches
                  are complete, so that no read waits.
                format: int64
                type: integer
              unfiltered:
                description: |-
                  Unfiltered has the resources of which the API server sends the member objects that it did not select, named like the keys of
                  KnownVersions. No decision depends on it.
                items:
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: set
              warm:
                description: Warm has the orders of spec.incoming whose objects are
                  in the member's caches.
                items:
                  description: Order has shards that the member has to list, or to
                    drain. The epoch identifies it.
                  properties:
                    epoch:
                      description: Epoch is the epoch in which the coordinator gave
                        the order.
                      format: int64
                      type: integer
                    virtualNodes:
                      description: |-
                        VirtualNodeSet is a set of shards as ascending ranges, for example "0-4,7". With Balanced assignment it takes a few bytes, and at
                        most 300 kB: for every second one of 100,000 shards.
                      maxLength: 600000
                      pattern: ^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$
                      type: string
                  required:
                  - epoch
                  - virtualNodes
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: metadata.name must be spec.watchGroup and spec.member, joined by
            a dot
          rule: self.metadata.name == self.spec.watchGroup + '.' + self.spec.member
    selectableFields:
    - jsonPath: .spec.watchGroup
    served: true
    storage: true
    subresources:
      status: {}

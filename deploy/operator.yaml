# The StreamBus operator; see docs/operating/kubernetes.md. tools/kubernetes/render.sh writes this file from deploy/helm.
# Deleting its CustomResourceDefinitions deletes every cluster, topic and user resource.
apiVersion: v1
kind: Namespace
metadata:
  name: streambus-system
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
# Source: streambus-operator/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: streambus-operator
  namespace: "streambus-system"
---
# Source: streambus-operator/templates/crd-cluster.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: streambusclusters.streambus.io
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: streambus.io
  scope: Namespaced
  names:
    kind: StreamBusCluster
    plural: streambusclusters
    shortNames: [sbc]
    categories: [streambus]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.brokers
          statusReplicasPath: .status.brokers
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - { name: Brokers, type: integer, jsonPath: .spec.brokers }
        - { name: Ready, type: integer, jsonPath: .status.readyBrokers }
        - { name: Version, type: string, jsonPath: .status.version }
        - { name: Degraded, type: string, jsonPath: '.status.conditions[?(@.type=="Degraded")].status' }
        - { name: Status, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason' }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
        - { name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message' }
      schema:
        openAPIV3Schema:
          description: A cluster of StreamBus brokers, with TLS and logins.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.matches('^[a-z][-a-z0-9]{0,49}$')
              message: the name must begin with a letter, and have at most 50 lowercase letters, digits and hyphens
            - rule: >-
                !isQuantity(self.spec.storage.size) ||
                !quantity(self.spec.storage.size).isLessThan(quantity(oldSelf.spec.storage.size)) ||
                (has(oldSelf.status) && has(oldSelf.status.claimSize) &&
                !quantity(self.spec.storage.size).isLessThan(quantity(oldSelf.status.claimSize)))
              fieldPath: .spec.storage.size
              messageExpression: >-
                self.spec.storage.size + " is less than " + oldSelf.spec.storage.size + ", and volumes can only grow"
            - rule: >-
                oldSelf.?status.?claimSize.orValue('0') == '0' ||
                has(self.spec.storage.className) == has(oldSelf.spec.storage.className) && (!has(self.spec.storage.className) || self.spec.storage.className == oldSelf.spec.storage.className)
              fieldPath: .spec.storage.className
              message: can't change once there are volumes; restore a backup into a new cluster instead
            - rule: self.spec.?tls.?secretName.orValue('') != self.metadata.name + '-tls'
              fieldPath: .spec.tls.secretName
              message: the operator keeps its own copy under this name; give your Secret another one
          properties:
            metadata:
              type: object
              properties:
                name: { type: string, maxLength: 253 }
            spec:
              type: object
              x-kubernetes-validations:
                - rule: '!has(self.restore) || has(self.backup)'
                  message: restore needs backup, which says where the archive is
                - rule: '!has(self.external) || !has(self.external.kafkaAddress) || self.kafka'
                  message: external.kafkaAddress needs kafka to be true
                - rule: >-
                    !self.?paused.orValue(false) || self.storage.deletionPolicy == oldSelf.storage.deletionPolicy
                  message: storage.deletionPolicy can't change while the cluster is paused
              properties:
                brokers:
                  description: The number of brokers, 3 or more, or 1 for development. Surplus ones are drained.
                  type: integer
                  default: 3
                  minimum: 1
                  maximum: 64
                  x-kubernetes-validations:
                    - rule: self != 2
                      message: two brokers survive no failure; use 1, or 3 or more
                    - rule: (self == 1) == (oldSelf == 1)
                      message: can't change to or from 1; restore a backup into a new cluster instead
                image:
                  description: The brokers' image. Without it, a new cluster takes the operator's, and keeps that.
                  type: string
                  pattern: '^\S+$'
                resources:
                  description: For each broker. It runs one shard less than the cores that it requests, and at least one.
                  type: object
                  default:
                    requests: { cpu: 100m, memory: 512Mi }
                    limits: { memory: 2Gi }
                  properties:
                    requests:
                      type: object
                      maxProperties: 8
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        x-kubernetes-validations:
                          - rule: type(self) == int || isQuantity(self)
                            message: must be a quantity, such as 500m or 2Gi
                    limits:
                      type: object
                      maxProperties: 8
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        x-kubernetes-validations:
                          - rule: type(self) == int || isQuantity(self)
                            message: must be a quantity, such as 500m or 2Gi
                storage:
                  description: The volume of each broker.
                  type: object
                  default: {}
                  properties:
                    size:
                      description: It can only grow, and only if the storage class allows that.
                      type: string
                      default: 10Gi
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: isQuantity(self) && !quantity(self).isLessThan(quantity('1Gi'))
                          message: must be a quantity of at least 1Gi, such as 10Gi
                    className:
                      description: The storage class, if not the default one.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
                    deletionPolicy:
                      description: With Delete, deleting the cluster deletes its volumes with all records.
                      type: string
                      default: Retain
                      enum: [Retain, Delete]
                slots:
                  description: The most shards that a broker can ever run.
                  type: integer
                  default: 8
                  minimum: 1
                  maximum: 64
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: is fixed when the cluster is founded; restore a backup into a new cluster instead
                config:
                  description: Settings, as in a broker's file. Only those that need a restart roll the pods.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                tls:
                  description: By default, the operator issues and renews the certificate.
                  type: object
                  x-kubernetes-validations:
                    - rule: '!has(self.secretName) || !has(self.extraNames)'
                      message: extraNames has no effect with secretName; put the names into your own certificate
                  properties:
                    secretName:
                      description: Your own tls.crt, tls.key and ca.crt.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
                    extraNames:
                      description: More host names or IP addresses for the certificate.
                      type: array
                      maxItems: 50
                      items:
                        type: string
                        maxLength: 253
                        x-kubernetes-validations:
                          - rule: >-
                              self.matches('^([*][.][-a-z0-9]+[.])?[-a-z0-9]+([.][-a-z0-9]+)*$') ||
                              self.matches('^[0-9a-f]{0,4}(:[0-9a-f]{0,4}){2,7}$')
                            message: must be a host name in lowercase or an IP address, without a scheme or a port
                kafka: { type: boolean, default: true, description: Serve Kafka's clients on port 9092. }
                grpc: { type: boolean, default: true, description: Serve gRPC and the SDKs on port 10400. }
                external:
                  description: Services for clients outside Kubernetes.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.sourceRanges) || self.type == 'LoadBalancer'"
                      message: sourceRanges needs the type LoadBalancer
                    - rule: "has(self.host) || self.type == 'LoadBalancer'"
                      message: without a load balancer, set host to the name or address that clients connect to
                    - rule: "self.type != 'NodePort' || !has(self.kafkaAddress) || self.kafkaAddress.matches(':.*id')"
                      message: each broker needs its own node port, as in the kafkaAddress node.example.org:3100{id}
                  properties:
                    type: { type: string, default: LoadBalancer, enum: [LoadBalancer, NodePort, ClusterIP] }
                    host:
                      description: The name or IPv4 address that clients connect to. It goes into the certificate.
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: self.matches('^[-a-z0-9]+([.][-a-z0-9]+)*$')
                          message: must be a host name in lowercase or an IPv4 address, without a scheme or a port
                    annotations:
                      description: For the Service that carries WebSocket, HTTP and gRPC.
                      type: object
                      additionalProperties: { type: string }
                    sourceRanges:
                      description: The networks that may reach the load balancers.
                      type: array
                      items: { type: string, format: cidr }
                    kafkaAddress:
                      description: HOST:PORT of each broker for Kafka's clients, with {pod} or {id} in it.
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                        - rule: >-
                            self.contains('{') &&
                            self.matches('^([-.a-z0-9]|[{]pod[}]|[{]id[}])+:[1-9]([0-9]|[{]id[}])*$')
                          message: must be HOST:PORT with {pod} or {id} in it, such as {pod}.example.org:9094
                    kafkaAnnotations:
                      description: For each broker's Service. Values may have {pod} and {id} in them.
                      type: object
                      additionalProperties: { type: string }
                backup:
                  description: Where the brokers keep their archive.
                  type: object
                  x-kubernetes-validations:
                    - rule: has(self.url) != has(self.claimName)
                      message: set either url or claimName
                    - rule: '!has(self.serviceAccountName) || !has(self.credentialsSecretName)'
                      message: set either serviceAccountName or credentialsSecretName, whose keys would hide the role
                  properties:
                    url:
                      description: s3://BUCKET/PREFIX?region=REGION
                      type: string
                      maxLength: 2000
                      x-kubernetes-validations:
                        - rule: self.startsWith('s3://')
                          message: must begin with s3://; for a shared volume, use claimName
                    claimName:
                      description: A claim that all brokers can mount.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
                    credentialsSecretName:
                      description: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
                    serviceAccountName:
                      description: The pods' account, whose role may use the bucket.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
                    keySecretName:
                      description: Its entry `key` encrypts the archive.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
                restore:
                  description: Fills an empty cluster from a backup, once. {} takes over the archive that backup names.
                  type: object
                  x-kubernetes-validations:
                    - rule: '!has(self.time) || !has(self.point)'
                      message: set either time or point
                  properties:
                    from: { type: string, description: The URL of another cluster's archive. It is only read. }
                    time: { type: string, format: date-time, description: Restore the last point up to this time. }
                    point: { x-kubernetes-int-or-string: true, description: The number or the name of a point. }
                    topicConfig:
                      description: Settings that replace those of the restored topics.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                spread:
                  description: >-
                    preferred uses different nodes and zones where it can. required insists on a node for each broker.
                    requiredZones also insists on an even spread over three or more zones.
                  type: string
                  default: preferred
                  enum: [preferred, required, requiredZones]
                podTemplate:
                  description: Merged into the pods' template. The broker's container is named broker.
                  type: object
                  properties:
                    metadata:
                      type: object
                      properties:
                        labels: { type: object, additionalProperties: { type: string } }
                        annotations: { type: object, additionalProperties: { type: string } }
                    spec: { type: object, x-kubernetes-preserve-unknown-fields: true }
                paused: { type: boolean, description: 'The operator leaves the cluster, its topics and users alone.' }
                stopped: { type: boolean, description: Stops all brokers cleanly. Their volumes stay. }
            status:
              type: object
              properties:
                observedGeneration: { type: integer }
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: { type: string }
                      status: { type: string }
                      reason: { type: string }
                      message: { type: string }
                      observedGeneration: { type: integer }
                      lastTransitionTime: { type: string, format: date-time }
                clusterId: { type: string }
                image: { type: string }
                version: { type: string }
                brokers: { type: integer }
                readyBrokers: { type: integer }
                selector: { type: string }
                server: { type: string }
                claimSize: { type: string, maxLength: 32 }
                settings: { type: array, items: { type: string } }
                restore:
                  type: object
                  properties:
                    phase: { type: string }
                    topics: { type: integer }
                    pointTime: { type: string }
---
# Source: streambus-operator/templates/crd-topic.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: streambustopics.streambus.io
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: streambus.io
  scope: Namespaced
  names:
    kind: StreamBusTopic
    plural: streambustopics
    shortNames: [sbt]
    categories: [streambus]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - { name: Cluster, type: string, jsonPath: .spec.cluster }
        - { name: Topic, type: string, jsonPath: .status.topicName }
        - { name: Partitions, type: integer, jsonPath: .status.partitions }
        - { name: Copies, type: integer, jsonPath: .status.replicationFactor }
        - { name: Status, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason' }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
        - { name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message' }
      schema:
        openAPIV3Schema:
          description: A topic in a StreamBusCluster.
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [cluster]
              x-kubernetes-validations:
                - rule: has(self.topicName) == has(oldSelf.topicName) && (!has(self.topicName) || self.topicName == oldSelf.topicName)
                  fieldPath: .topicName
                  message: can't change, because topics can't be renamed
              properties:
                cluster:
                  description: The name of a StreamBusCluster in the same namespace.
                  type: string
                  maxLength: 253
                  pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: can't change; create another resource for the other cluster
                topicName:
                  description: The topic's name, if it differs from the resource's.
                  type: string
                  maxLength: 249
                  x-kubernetes-validations:
                    - rule: self.matches('^[-._a-zA-Z0-9]+$') && !self.startsWith('__')
                      message: must consist of letters, digits, ".", "_" and "-", and not begin with "__"
                partitions:
                  description: It can only grow. A new topic gets 1 by default.
                  type: integer
                  minimum: 1
                  maximum: 10000
                replicationFactor:
                  description: The number of copies. A new topic gets 3 by default.
                  type: integer
                  minimum: 1
                  maximum: 64
                config:
                  description: Topic settings, such as retention.ms. One that you remove returns to its default.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                deletionPolicy:
                  description: With Delete, deleting this resource deletes the topic with its records.
                  type: string
                  default: Retain
                  enum: [Retain, Delete]
            status:
              type: object
              properties:
                observedGeneration: { type: integer }
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: { type: string }
                      status: { type: string }
                      reason: { type: string }
                      message: { type: string }
                      observedGeneration: { type: integer }
                      lastTransitionTime: { type: string, format: date-time }
                topicName: { type: string }
                topicId: { type: string }
                partitions: { type: integer }
                replicationFactor: { type: integer }
                settings: { type: array, items: { type: string } }
          x-kubernetes-validations:
            - rule: >-
                !has(self.spec.partitions) || self.spec.partitions >= oldSelf.?status.?partitions.orValue(0) ||
                self.spec.partitions == oldSelf.spec.?partitions.orValue(0)
              fieldPath: .spec.partitions
              message: is less than the topic has, and partitions can only be added
---
# Source: streambus-operator/templates/crd-user.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: streambususers.streambus.io
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: streambus.io
  scope: Namespaced
  names:
    kind: StreamBusUser
    plural: streambususers
    shortNames: [sbu]
    categories: [streambus]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - { name: Cluster, type: string, jsonPath: .spec.cluster }
        - { name: User, type: string, jsonPath: .status.userName }
        - { name: Secret, type: string, jsonPath: .status.secretName }
        - { name: Status, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason' }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
        - { name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message' }
      schema:
        openAPIV3Schema:
          description: A user of a StreamBusCluster, with its rights and a Secret to log in with.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.secretName) ||
                (has(self.spec.secretName) == has(oldSelf.spec.secretName) && (!has(self.spec.secretName) || self.spec.secretName == oldSelf.spec.secretName) &&
                has(self.spec.userName) == has(oldSelf.spec.userName) && (!has(self.spec.userName) || self.spec.userName == oldSelf.spec.userName))
              fieldPath: .spec
              message: userName and secretName can't change once the user exists; create another StreamBusUser
          properties:
            spec:
              type: object
              required: [cluster]
              x-kubernetes-validations:
                - rule: >-
                    (has(self.roles) && !('admin' in self.roles) &&
                    ('produce' in self.roles || 'consume' in self.roles)) == has(self.topics)
                  message: the roles produce and consume need topics, such as ["shop."] or ["*"]; other roles take none
                - rule: has(self.topics) || !has(self.groups)
                  message: groups needs topics, and the role consume
              properties:
                cluster:
                  description: The name of a StreamBusCluster in the same namespace.
                  type: string
                  maxLength: 253
                  pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: can't change; create another resource for the other cluster
                userName:
                  description: The user's name, if it differs from the resource's.
                  type: string
                  maxLength: 255
                  x-kubernetes-validations:
                    - rule: self.matches('^[a-zA-Z0-9][-._@a-zA-Z0-9]*$')
                      message: must consist of letters, digits, ".", "_", "@" and "-"
                secretName:
                  description: The Secret's name, if not the resource's.
                  type: string
                  maxLength: 253
                  pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
                roles:
                  description: Broad rights. ACLs add to them, or deny them.
                  type: array
                  maxItems: 4
                  x-kubernetes-list-type: set
                  items: { type: string, enum: [admin, produce, consume, metrics] }
                topics:
                  description: The prefixes of the topics that the roles produce and consume apply to, or "*".
                  type: array
                  minItems: 1
                  maxItems: 50
                  x-kubernetes-list-type: set
                  items: { type: string, minLength: 1, maxLength: 249 }
                groups:
                  description: The prefixes of the groups that the roles produce and consume apply to, or "*".
                  type: array
                  minItems: 1
                  maxItems: 50
                  x-kubernetes-list-type: set
                  items: { type: string, minLength: 1, maxLength: 249 }
                acls:
                  description: All ACLs of this user. Others for the same user are deleted.
                  type: array
                  maxItems: 200
                  items:
                    type: object
                    required: [resource, operations]
                    x-kubernetes-validations:
                      - rule: >-
                          self.resource == 'cluster' ? !has(self.name) && !has(self.prefix) :
                          has(self.name) != has(self.prefix)
                        message: set either name or prefix, and neither for the cluster
                    properties:
                      resource: { type: string, enum: [topic, group, transaction, cluster] }
                      name: { type: string, minLength: 1, maxLength: 255, description: A whole name or "*". }
                      prefix: { type: string, minLength: 1, maxLength: 255 }
                      permission: { type: string, default: allow, enum: [allow, deny] }
                      operations:
                        type: array
                        minItems: 1
                        x-kubernetes-list-type: set
                        items:
                          type: string
                          enum: [all, read, write, create, delete, alter, describe, describeConfigs, alterConfigs,
                            idempotentWrite]
                quotas:
                  description: Limits, named after the options of `streambus quota set`. Rates count on each broker.
                  type: object
                  properties:
                    produce:
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: >-
                            type(self) == int ? self > 0 : self.matches('^[0-9]+([.][0-9]+)?([kKMGT]i?)?B?(/s)?$')
                          message: must be a number of bytes above 0, such as 10MB or 8Mi
                    consume:
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: >-
                            type(self) == int ? self > 0 : self.matches('^[0-9]+([.][0-9]+)?([kKMGT]i?)?B?(/s)?$')
                          message: must be a number of bytes above 0, such as 10MB or 8Mi
                    partitionBytes:
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: >-
                            type(self) == int ? self > 0 : self.matches('^[0-9]+([.][0-9]+)?([kKMGT]i?)?B?(/s)?$')
                          message: must be a number of bytes above 0, such as 10MB or 8Mi
                    time: { type: number, minimum: 0, exclusiveMinimum: true }
                    mutations: { type: number, minimum: 0, exclusiveMinimum: true }
                    share: { type: number, minimum: 0, exclusiveMinimum: true }
                    connections: { type: integer, minimum: 1 }
                    partitions: { type: integer, minimum: 1 }
                disabled: { type: boolean, description: Refuses the user's logins. It keeps its token. }
                rotation: { type: integer, description: Raise it for a new token. The old one works for another day. }
            status:
              type: object
              properties:
                observedGeneration: { type: integer }
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: { type: string }
                      status: { type: string }
                      reason: { type: string }
                      message: { type: string }
                      observedGeneration: { type: integer }
                      lastTransitionTime: { type: string, format: date-time }
                userName: { type: string }
                secretName: { type: string }
---
# Source: streambus-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: streambus-operator
rules:
  - { apiGroups: [streambus.io], resources: [streambusclusters], verbs: [get, list, watch] }
  # The patch is for the finalizer.
  - { apiGroups: [streambus.io], resources: [streambustopics], verbs: [list, patch] }
  - { apiGroups: [streambus.io], resources: [streambususers], verbs: [list] }
  - apiGroups: [streambus.io]
    resources: [streambusclusters/status, streambustopics/status, streambususers/status]
    verbs: [patch]
  # On OpenShift, a namespace names the user ids that its pods may have.
  - { apiGroups: [''], resources: [namespaces], verbs: [get] }
  # No broker stops for a pod whose service account is missing.
  - { apiGroups: [''], resources: [serviceaccounts], verbs: [get] }
  - { apiGroups: [''], resources: [services], verbs: [get, list, create, patch, delete] }
  - { apiGroups: [''], resources: [persistentvolumeclaims], verbs: [get, list, patch, delete] }
  - { apiGroups: [''], resources: [pods], verbs: [list, delete] }
  - { apiGroups: [''], resources: [pods/eviction, events], verbs: [create] }
  # The operator deletes none of these, but OpenShift demands that right to change an object's owner.
  - { apiGroups: [''], resources: [secrets], verbs: [get, create, patch, delete] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [get, list, create, patch, delete] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, create, patch, delete] }
  - { apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [get, list, create, patch, delete] }
---
# Source: streambus-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: streambus-operator
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: streambus-operator }
subjects:
  - { kind: ServiceAccount, name: streambus-operator, namespace: "streambus-system" }
---
# Source: streambus-operator/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: streambus-operator
  namespace: "streambus-system"
  labels: &labels
    app.kubernetes.io/name: streambus-operator
    app.kubernetes.io/instance: streambus-operator
spec:
  # There is no leader election. Brokers run and restart without the operator.
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: streambus-operator
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: operator
          image: "streambus:0.30.1"
          args:
            - operator
            - "--broker-image=streambus:0.30.1"
          env:
            # The operator allocates little, so a small young generation saves memory at no cost.
            - { name: NODE_OPTIONS, value: --max-semi-space-size=2 }
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 20m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }

{{- if .Values.crds -}}
{{ include "streambus.crd" (dict "kind" "StreamBusCluster" "shortName" "sbc") }}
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
        {{- include "streambus.lastColumns" . | nindent 8 }}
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
                {{ include "streambus.unchanged" "spec.storage.className" }}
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
                    {{- range list "requests" "limits" }}
                    {{ . }}:
                      type: object
                      maxProperties: 8
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        maxLength: 32
                        x-kubernetes-validations:
                          - rule: type(self) == int || isQuantity(self)
                            message: must be a quantity, such as 500m or 2Gi
                    {{- end }}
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
                      {{- include "streambus.reference" "The storage class, if not the default one." | nindent 22 }}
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
                      {{- include "streambus.reference" "Your own tls.crt, tls.key and ca.crt." | nindent 22 }}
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
                      {{- include "streambus.reference" "A claim that all brokers can mount." | nindent 22 }}
                    credentialsSecretName:
                      {{- include "streambus.reference" "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY." | nindent 22 }}
                    serviceAccountName:
                      {{- include "streambus.reference" "The pods' account, whose role may use the bucket." | nindent 22 }}
                    keySecretName:
                      {{- include "streambus.reference" "Its entry `key` encrypts the archive." | nindent 22 }}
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
                {{- include "streambus.conditions" . | nindent 16 }}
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
{{- end }}

# A topic and a user for the cluster of cluster.yaml, and a pod that writes one record as that user.
apiVersion: streambus.io/v1alpha1
kind: StreamBusTopic
metadata:
  name: orders
spec:
  cluster: bus
  partitions: 3
  config:
    retention.ms: 30d
---
apiVersion: streambus.io/v1alpha1
kind: StreamBusUser
metadata:
  name: shop
spec:
  cluster: bus
  acls:
    - { resource: topic, name: orders, operations: [read, write] }
    - { resource: group, prefix: shop., operations: [read] }
  quotas:
    produce: 10MB
---
apiVersion: v1
kind: Pod
metadata:
  name: shop
spec:
  restartPolicy: OnFailure
  securityContext:
    runAsNonRoot: true
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: shop
      # Your program goes here. This one is the command line in the broker's image.
      image: streambus:0.30.1
      command:
        - sh
        - -c
        - echo 'Hello, Kubernetes!' | streambus produce orders --token-file /login/token --tls-ca /login/ca.crt
      env:
        - name: STREAMBUS_SERVER
          valueFrom: { secretKeyRef: { name: shop, key: server } }
      volumeMounts:
        - { name: login, mountPath: /login, readOnly: true }
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
  volumes:
    - name: login
      secret: { secretName: shop }

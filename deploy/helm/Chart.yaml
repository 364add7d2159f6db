apiVersion: v2
name: streambus-operator
description: The operator for StreamBus clusters, topics and users
version: 0.30.1
appVersion: 0.30.1
kubeVersion: '>=1.30.0-0'

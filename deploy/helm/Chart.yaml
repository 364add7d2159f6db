apiVersion: v2
name: streambus-operator
description: The operator for StreamBus clusters, topics and users
version: 0.30.0
appVersion: 0.30.0
kubeVersion: '>=1.30.0-0'

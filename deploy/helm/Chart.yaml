apiVersion: v2
name: streambus-operator
description: The operator for StreamBus clusters, topics and users
version: 0.22.2
appVersion: 0.22.2
kubeVersion: '>=1.30.0-0'

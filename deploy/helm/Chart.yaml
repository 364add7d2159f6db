apiVersion: v2
name: streambus-operator
description: The operator for StreamBus clusters, topics and users
version: 0.23.2
appVersion: 0.23.2
kubeVersion: '>=1.30.0-0'

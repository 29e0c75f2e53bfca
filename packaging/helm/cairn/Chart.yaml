apiVersion: v2
name: cairn
description: A replicated commit log in one binary, for gRPC and Kafka clients
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.27.0-0"

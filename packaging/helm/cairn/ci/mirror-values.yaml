# Three nodes, and a mirror from Apache Kafka with TLS and SCRAM.
tls: { secretName: cairn-tls }
passwords: { secretName: cairn-admin }
mirror:
  from: kafka-1:9093,kafka-2:9093
  topics: [orders, billing.*]
  arguments: [--rate, 50MB]
  user: mirror
  secretName: kafka-login
  caKey: ca.crt

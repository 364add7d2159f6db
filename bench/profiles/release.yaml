# yaml-language-server: $schema=profile.schema.json
# What a release is measured with, on a quiet machine: about half an hour.
#   npm run bench -- slo --profile bench/profiles/release.yaml --save release.json --html release.html
name: release
description: >-
  The rows that a release is judged by: synced acknowledgements, two shared cores, client and broker together. The bounds
  are the aims of the engine, not what a quick change has to keep.
seconds: 10
warmUp: 3s
repeat: 7

loads:
  - name: produce 100 B, 1 partition, flat out
    kind: produce
    objectives: { recordsPerSecond: 1000000, brokerCpu: 0.3, brokerMemory: 400MiB, gcLongest: 5ms, gcPauses: 1 }
  - name: produce 100 B, 16 KiB batches
    kind: produce
    batchBytes: 16KiB
    objectives: { recordsPerSecond: 900000 }
  - name: produce 100 B, 64 partitions
    kind: produce
    partitions: 64
    objectives: { recordsPerSecond: 800000, brokerMemory: 400MiB }
  - name: produce 100 B, 1,000 partitions
    kind: produce
    partitions: 1000
    objectives: { recordsPerSecond: 600000, brokerMemory: 400MiB }
  - name: produce 1 KB, 1 partition
    kind: produce
    recordBytes: 1000
    objectives: { recordsPerSecond: 380000 }
  - name: produce 1 KB, flush os
    kind: produce
    recordBytes: 1000
    flush: os
    objectives: { recordsPerSecond: 500000 }
  - name: consume 100 B, each record
    kind: consume
    decode: true
    fill: 2000000
    objectives: { recordsPerSecond: 2000000 }

  - name: 10,000/s, 1 partition
    kind: e2e
    rate: 10000
    linger: 0
    objectives:
      endToEnd: { p50: 600us, p99: 1.5ms, p99.9: 4ms }
      brokerCpu: 15
  - name: 10,000/s, 64 partitions
    kind: e2e
    rate: 10000
    partitions: 64
    linger: 0
    objectives:
      endToEnd: { p50: 600us, p99: 1.5ms, p99.9: 4ms }
  - name: 50,000/s, 1 partition
    kind: e2e
    rate: 50000
    linger: 0
    objectives:
      endToEnd: { p50: 700us, p99: 2ms, p99.9: 5ms }
  - name: 200,000/s, 1 partition
    kind: e2e
    rate: 200000
    objectives:
      endToEnd: { p50: 1ms, p99: 4ms, p99.9: 10ms }
  - name: 1 KB at 50,000/s
    kind: e2e
    rate: 50000
    recordBytes: 1000
    linger: 0
    objectives:
      endToEnd: { p50: 1ms, p99: 4ms, p99.9: 10ms }
  - name: one record at a time
    kind: e2e
    oneAtATime: true
    objectives:
      endToEnd: { p50: 400us, p99: 1ms }
  - name: fan-out to 100 subscribers
    kind: fanout
    subscribers: 100
    connections: 10
    rate: 500
    linger: 0
    objectives:
      fanOut: { p50: 5ms, p99: 20ms }

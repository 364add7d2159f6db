# yaml-language-server: $schema=profile.schema.json
# What a change is measured with: npm run bench -- slo
name: short
description: >-
  Throughput, latency and fan-out of one broker with synced acknowledgements, in about a minute; on two shared cores,
  client and broker together.
repeat: 3
# Bounds are two to four times what was measured where the loop took about this long.
calibrationMs: 20

loads:
  - name: produce 100 B, flat out
    kind: produce
    warmUp: 1s
    seconds: 2s
    objectives:
      recordsPerSecond: 600000
      brokerCpu: 0.7
      clientCpu: 0.8
      brokerMemory: 400MiB

  # How late the load itself is counts as latency. On two shared cores it often is: the figures get worse then, not void.
  - name: end to end at 10,000/s
    kind: e2e
    rate: 10000
    linger: 0
    warmUp: 2.5s
    seconds: 2s
    maxLateness: 200ms
    objectives:
      recordsPerSecond: 9500
      produce: { p50: 2ms }
      endToEnd: { p50: 2ms, p99: 40ms, p99.9: 100ms }
      brokerCpu: 60
      gcLongest: 20ms

  - name: one record at a time
    kind: e2e
    oneAtATime: true
    warmUp: 1s
    seconds: 1.5s
    objectives:
      endToEnd: { p50: 1ms, p99: 10ms }

  - name: fan-out to 20 subscribers
    kind: fanout
    subscribers: 20
    partitions: 4
    rate: 500
    linger: 0
    warmUp: 2s
    seconds: 2s
    maxLateness: 200ms
    objectives:
      fanOut: { p50: 4ms, p99: 60ms }

  - name: consume, each record
    kind: consume
    decode: true
    fill: 500000
    warmUp: 500ms
    seconds: 1s
    objectives:
      recordsPerSecond: 1500000

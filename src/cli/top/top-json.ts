/**
 * The output of `top --json`: a line for each poll of the broker.
 * Runs on: main. Touches: nothing.
 */
import type { Flow, Latency } from './broker-model.js'
import { type ClusterView, copiesOf, known } from './cluster-model.js'
import type { TopView } from './poller.js'

/** JSON has no NaN, so unknown values become null. */
export function topDocument(
  { broker, cluster, topics, groups, hasMoreGroups }: TopView,
  server: string,
  timeMs: number,
): object {
  const { status } = broker
  return {
    time: new Date(timeMs).toISOString(),
    server,
    version: status.version,
    brokerId: status.brokerId,
    uptimeMs: status.uptimeMs,
    in: flow(broker.in),
    out: flow(broker.out),
    produceLatencyMs: latency(broker.produce),
    commitLatencyMs: latency(broker.commit),
    commitsPerSecond: rounded(broker.commitsPerSecond),
    errorsPerSecond: rounded(broker.errorsPerSecond),
    throttledPerSecond: rounded(broker.throttledPerSecond),
    connections: status.connections,
    subscriptions: status.subscriptions,
    waitingRequestBytes: status.waitingRequestBytes,
    residentBytes: status.residentBytes,
    cpuShare: rounded(broker.cpuShare),
    gcShare: rounded(broker.gcShare),
    eventLoopUtilisation: rounded(status.eventLoopUtilisation),
    eventLoopDelayP99Ms: rounded(status.eventLoopDelayP99Ms),
    shards: broker.shards.map((shard) => ({
      ...shard,
      busyRatio: rounded(shard.busyRatio),
      recordsPerSecond: rounded(shard.recordsPerSecond),
    })),
    topics: topics.map((topic) => ({ ...topic, recordsPerSecond: rounded(topic.recordsPerSecond) })),
    groups: groups.map(({ group, lagRecords, lagMs, isExact }) => ({ group, lagRecords, lagMs, isExact })),
    ...(hasMoreGroups && { hasMoreGroups }),
    accounts: status.accounts,
    ...(cluster && { cluster: clusterPart(cluster) }),
  }
}

function clusterPart({ document, totals }: ClusterView): object {
  const { inSync, all } = copiesOf(document)
  return {
    brokersUp: document.brokers.filter(({ state }) => state !== 'down').length,
    isCutOff: document.isCutOff === true,
    copies: all,
    copiesInSync: inSync,
    problems: document.problems,
    totals:
      totals === undefined
        ? null
        : {
            in: flow(totals.in),
            out: flow(totals.out),
            produceLatencyMs: latency(totals.produce),
            commitLatencyMs: latency(totals.commit),
            connections: totals.connections,
            missingBrokers: totals.brokers.filter(({ missing }) => missing !== '').map(({ brokerId }) => brokerId),
          },
    brokers: document.brokers.map(({ brokerId, state, leads }) => {
      const figures = totals?.brokers.find((one) => one.brokerId === brokerId && one.missing === '')
      const figure = (value = -1): number => rounded(known(value))
      return {
        brokerId,
        state,
        leads,
        inPerSecond: figure(figures?.now.writtenPerS),
        outPerSecond: figure(figures?.now.readPerS),
        produceP99Ms: figure(figures?.now.produceP99Ms),
        connections: figure(figures?.now.connections),
        cpuShare: figure(figures?.now.cpuShare),
        storedBytes: figure(figures?.storedBytes),
      }
    }),
  }
}

function flow({ recordsPerSecond, bytesPerSecond }: Flow): object {
  return { recordsPerSecond: rounded(recordsPerSecond), bytesPerSecond: rounded(bytesPerSecond) }
}

function latency({ p50Ms, p99Ms }: Latency): object {
  return { p50: rounded(p50Ms), p99: rounded(p99Ms) }
}

function rounded(value: number): number {
  return Math.round(value * 1000) / 1000
}

/**
 * The metrics of a cluster, as one broker sees it.
 * Runs on: main, at a scrape. Touches: nothing.
 */
import type { ScrapedSample } from './prometheus.js'
import type { BrokerStatus, ClusterDocument, SetStatus } from '#core/cluster/status/cluster-document.js'
import type { PeerLink } from '#core/cluster/reports/peers.js'
import type { ShardReport } from '#core/cluster/reports/shard-report.js'

export function clusterSamples(
  { metadataLeader, brokers, sets, moves, problems, brokenLinks = [], isCutOff }: ClusterDocument,
  ownShards: readonly ShardReport[],
  links: readonly PeerLink[],
): ScrapedSample[] {
  return [
    { name: 'streambus_cluster_has_metadata_leader', value: Number(metadataLeader >= 0) },
    { name: 'streambus_cluster_cut_off', value: Number(isCutOff === true) },
    { name: 'streambus_cluster_sets', value: sets.length },
    { name: 'streambus_cluster_sets_without_leader', value: sets.filter(({ leader }) => leader < 0).length },
    { name: 'streambus_cluster_broken_links', value: brokenLinks.length },
    { name: 'streambus_cluster_moves', value: moves.length },
    ...['critical', 'warning', 'note'].map((severity): ScrapedSample => {
      const value = problems.filter((problem) => problem.severity === severity).length
      return { name: 'streambus_cluster_problems', labels: { severity }, value }
    }),
    ...brokers.flatMap((broker) => brokerSamples(broker, sets)),
    ...ownShards.flatMap(shardSamples),
    ...links.flatMap(linkSamples),
  ]
}

function brokerSamples({ brokerId, state, leads }: BrokerStatus, sets: readonly SetStatus[]): ScrapedSample[] {
  const labels = { broker: String(brokerId) }
  // Copies that join or leave are moves: nothing is wrong when they lack records.
  const behind = sets.flatMap(({ copies }) =>
    copies.filter((copy) => copy.brokerId === brokerId && ['behind', 'down', 'lost'].includes(copy.state)),
  )
  const records = behind.reduce((sum, copy) => sum + copy.behindRecords, 0)
  const longestMs = Math.max(0, ...behind.map((copy) => copy.behindMs))
  return [
    { name: 'streambus_cluster_broker_up', labels, value: Number(state !== 'down') },
    { name: 'streambus_cluster_led_partitions', labels, value: leads },
    { name: 'streambus_cluster_copies_behind', labels, value: behind.length },
    { name: 'streambus_cluster_behind_records', labels, value: records },
    { name: 'streambus_cluster_behind_seconds', labels, value: longestMs / 1000 },
  ]
}

/** Elections count by set: a sum would fall when a copy is deleted, which Prometheus takes for a restart. */
function shardSamples({ shard, copies, pulledBytes }: ShardReport): ScrapedSample[] {
  const samples: ScrapedSample[] = copies.map(({ setId, elections }) => ({
    name: 'streambus_elections_won_total',
    labels: { set: String(setId) },
    value: elections,
  }))
  return [...samples, { name: 'streambus_catch_up_bytes_total', labels: { shard: String(shard) }, value: pulledBytes }]
}

function linkSamples({ brokerId, isUp, roundTripMs }: PeerLink): ScrapedSample[] {
  if (!isUp || Number.isNaN(roundTripMs)) return []
  const labels = { broker: String(brokerId) }
  return [{ name: 'streambus_peer_round_trip_seconds', labels, value: roundTripMs / 1000 }]
}

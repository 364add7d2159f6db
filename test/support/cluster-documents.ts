/**
 * What ClusterStatus reports of three brokers, for those who show it.
 * Runs on: the test process.
 */
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'

const ids = [0, 1, 2]

/** Three sets of two partitions. Each copy that is down lacks 100 records of 4 s. */
export function clusterWithout(...down: number[]): ClusterDocument {
  const up = ids.filter((id) => !down.includes(id))
  const leaderOf = (setId: number): number => (up.length < 2 ? -1 : up.includes(setId) ? setId : up[0]!)
  const severity = up.length < 2 ? 'critical' : 'warning'
  return {
    metadataLeader: leaderOf(0),
    brokers: ids.map((brokerId) => ({
      brokerId,
      host: '127.0.0.1',
      port: 10_000 + brokerId,
      rack: '',
      release: '1.2.3',
      state: up.includes(brokerId) ? 'up' : 'down',
      forMs: 4000,
      roundTripMs: null,
      catchUpBytesPerSecond: 0,
      leads: 2 * ids.filter((setId) => leaderOf(setId) === brokerId).length,
      holds: 6,
    })),
    sets: ids.map((setId) => ({
      setId,
      leader: leaderOf(setId),
      term: 2,
      partitions: 2,
      copies: ids.map((brokerId) =>
        up.includes(brokerId)
          ? { brokerId, state: 'in sync', behindRecords: 3, behindMs: 1 }
          : { brokerId, state: 'down', behindRecords: 100, behindMs: 4000 },
      ),
    })),
    moves: [],
    problems: down.map((id) => ({ severity, what: `Broker ${id} is down.`, remedy: 'Start it.' })),
    events: [],
  }
}

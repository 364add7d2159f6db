/**
 * Node.js, the front end, and what the system lets a process have: cores, memory, files, a clock.
 * Runs on: main. Touches: the probes.
 */
import { type BrokerConfig, memoryBoundBytes } from '#core/base/config/broker-config.js'
import { isLoopbackAddress } from '#core/frontend/auth/addresses.js'
import { defaultNetworkThreads } from '#src/broker/config/shard-count.js'
import { exposureOf, missingUwsRemedy, wantedFrontEnd, whyPreferWs } from '#src/broker/gateway/front-end-rule.js'
import { bytesText, countText } from '#core/base/text/quantities.js'
import { fail, type Finding, ok, warn } from './finding.js'
import type { Probes } from './probes.js'

/** File descriptors for segments, journals and the broker's own sockets. */
const otherFiles = 1024
/** An allowance for the heaps of Node.js and its threads, on top of what the configuration bounds. */
const heapBytes = 300 * 2 ** 20
/** This date precedes all StreamBus code, so an earlier clock must be wrong. */
const firstTimeMs = Date.UTC(2026, 0, 1)

export function nodeCheck({ nodeVersion }: Probes): Finding {
  const major = Number(/^v(\d+)\./.exec(nodeVersion)?.[1])
  if (major % 2 === 0) return ok('Node.js', nodeVersion)
  const found = `${nodeVersion} has no long-term support`
  return warn('Node.js', found, 'Use Node.js 26.')
}

export function frontEndCheck(probes: Probes, config: BrokerConfig): Finding {
  const frontEnd = wantedFrontEnd(config)
  if (frontEnd === 'ws') return ok('front end', 'ws, as configured')
  const whyWs = frontEnd === 'auto' ? whyPreferWs(exposureOf(config)) : undefined
  if (whyWs !== undefined) return ok('front end', `ws, because ${whyWs}`)
  const why = probes.whyNotUws()
  if (why === undefined) return ok('front end', `uws: its binary fits Node.js ${probes.nodeVersion}`)
  if (frontEnd === 'auto') return ok('front end', `ws, because ${why}`)
  return fail('front end', `frontEnd is uws, but ${why}`, missingUwsRemedy)
}

export function coresCheck(probes: Probes, { pinShards }: BrokerConfig, shardCount: number): Finding {
  const cores = probes.cores()
  const quota = probes.cpuQuota()
  const shards = `${shardCount} shard${shardCount === 1 ? '' : 's'}`
  if (quota !== undefined) {
    const found = `${shards} under a quota of ${Number(quota.toFixed(2))} cores: not pinned, stopped when it is used up`
    return warn('cores', found, 'For even latencies give the broker whole cores (a cpuset) instead of a quota.')
  }
  if (cores === undefined) return ok('cores', `${shards}, not pinned: this system does not say which cores are allowed`)
  const found = `${shards} on ${cores.length} core${cores.length === 1 ? '' : 's'}`
  if (cores.length < 2) {
    return warn(
      'cores',
      `${found}: shards and the main thread share it, not pinned`,
      'Give the broker two cores or more.',
    )
  }
  if (shardCount > cores.length - 1) {
    return warn('cores', `${found}: too many to have one each, not pinned`, 'Lower shards, or set it to 0.')
  }
  if (!pinShards) return ok('cores', `${found}, not pinned (pinShards: false)`)
  if (probes.canPin()) return ok('cores', `${found}, each pinned to its own`)
  const missing = `${found}, not pinned: the optional package koffi is not there`
  return warn('cores', missing, 'Install it (npm install without --omit=optional), or set pinShards: false.')
}

export function memoryCheck(probes: Probes, config: BrokerConfig, shardCount: number): Finding {
  const memoryBytes = probes.memoryBytes()
  const networkThreads = config.networkThreads || defaultNetworkThreads(probes.cores()?.length)
  const boundBytes = memoryBoundBytes({ ...config, networkThreads }, shardCount, 0) + heapBytes
  const perConnection = memoryBoundBytes(config, shardCount, 1) - memoryBoundBytes(config, shardCount, 0)
  const slowCount = Math.max(0, Math.floor((memoryBytes - boundBytes) / perConnection))
  const { maxConnections, host } = config
  const found =
    `${bytesText(boundBytes)} at most of ${bytesText(memoryBytes)}, and ${bytesText(perConnection)} for each client ` +
    `that stops reading: there is room for ${countText(slowCount)}, and maxConnections is ${countText(maxConnections)}`
  const remedy = 'Lower journalMemoryBytes, volatileMemoryBytes, maxInFlightBytes or shards; or give it more memory.'
  if (boundBytes > memoryBytes) return fail('memory', found, remedy)
  if (boundBytes > memoryBytes / 2) return warn('memory', found, remedy)
  // On loopback, no other machine can open connections.
  if (slowCount >= maxConnections || isLoopbackAddress(host)) return ok('memory', found)
  return warn('memory', found, `Set maxConnections to ${slowCount} or less, or lower maxInFlightBytes.`)
}

export function filesCheck(probes: Probes, { maxConnections }: BrokerConfig): Finding {
  const limit = probes.openFilesLimit()
  if (limit === undefined) return ok('open files', 'no limit is known')
  const needed = maxConnections + otherFiles
  const found = `${countText(limit)} allowed, maxConnections is ${countText(maxConnections)}`
  const remedy = `Raise it to ${countText(needed)} (LimitNOFILE= of systemd, ulimit -n), or lower maxConnections.`
  if (limit < otherFiles) return fail('open files', `${found}: too few for a broker`, remedy)
  return limit < needed ? warn('open files', found, remedy) : ok('open files', found)
}

export function clockCheck(probes: Probes): Finding {
  const now = new Date(probes.nowMs())
  if (probes.nowMs() < firstTimeMs) {
    return fail(
      'clock',
      `it is ${now.toISOString()} here, which is impossible`,
      'Set the clock: retention depends on it.',
    )
  }
  const isSynced = probes.isClockSynced()
  if (isSynced === true) return ok('clock', 'synchronized by a time server')
  if (isSynced === undefined) return ok('clock', `it is ${now.toISOString()}; whether a time server sets it is unknown`)
  const found = 'no time server sets it, and retention and timestamps depend on it'
  return warn('clock', found, 'Run systemd-timesyncd or chrony.')
}

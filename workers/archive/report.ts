/**
 * Describes the last round and the last sweep for the status.
 * Runs on: the archivist. Touches: nothing.
 */
import type { ArchiveProblem, PeerStatus, VerificationStatus } from '#core/archive/archive-api.js'
import { bytesFrom, numberOf, type PartitionEntry, type PointLink } from '#core/archive/catalog.js'
import { copyNameOf, restoreCommand } from '#core/archive/restore-request.js'
import type { ArchiveReport } from '#core/archive/worker-messages.js'
import { damageProblemsOf } from './found-damage.js'
import type { RoundOutcome } from './point-writer.js'
import { listText, problemOf } from './refusal.js'
import type { Rounds } from './rounds.js'

type Totals = Pick<ArchiveReport, 'storedBytes' | 'partitions' | 'verification' | 'problems'>

const totalsByRound = new WeakMap<RoundOutcome, Totals>()
const nothing: Totals = { storedBytes: 0, partitions: { current: 0, behind: 0, diverged: 0 }, problems: [] }

export function roundReportOf({ outcome, error }: Rounds, missing: readonly string[]): ArchiveReport {
  if (outcome !== undefined && !totalsByRound.has(outcome)) totalsByRound.set(outcome, totalsOf(outcome))
  const totals = (outcome && totalsByRound.get(outcome)) ?? nothing
  const head = outcome?.catalog.head
  const stopped = error === undefined ? [] : [problemOf('Backups have stopped', error)]
  const lost: ArchiveProblem = {
    code: 'ARCHIVE_DAMAGED',
    severity: 'error',
    what: `The store has lost ${listText(missing)}.`,
    remedy:
      `\`streambus backup verify --at ${Math.max(numberOf(missing[0] ?? ''), head?.horizon ?? 0)}\` names the ` +
      'partitions, and `streambus backup verify` checks the newest point. Remove any lifecycle rule that ' +
      'expires objects.',
  }
  return {
    ...totals,
    wholeMs: head?.isWhole === true ? outcome!.timeMs : head?.wholeMs,
    oldestMs: head?.oldestMs,
    backlogBytes: outcome?.backlogBytes ?? 0,
    holdMs: Math.round(outcome?.holdMs ?? 0),
    missingObjects: missing.length,
    problems: [...stopped, ...totals.problems, ...(missing.length > 0 ? [lost] : [])],
  }
}

export function peerStatusOf({ region: { role, term, isPromoting, isEmpty }, currentMs }: PointLink): PeerStatus {
  return { role, term, seenMs: currentMs, isPromoting, isEmpty }
}

function totalsOf({ catalog, problems, backlogBytes }: RoundOutcome): Totals {
  const topics = [...catalog.topics.values()].filter(({ state }) => state !== 'restoring')
  const entries = topics.flatMap(({ partitions }) => partitions)
  const countOf = (state: PartitionEntry['state']): number => entries.filter((entry) => entry.state === state).length
  const namesOf = (state: PartitionEntry['state']): string[] =>
    topics.flatMap(({ name, partitions }) => (partitions.some((entry) => entry.state === state) ? name : []))
  const own: ArchiveProblem[] = namesOf('diverged')
    .slice(0, 5)
    .map((name) => ({
      code: 'OTHER',
      severity: 'error',
      what: `The log of ${name} has lost records that the archive has, so it is not archived any more.`,
      remedy:
        `First save them beside it with ${restoreCommand({ topics: [name], as: copyNameOf(name, 'saved') })}. ` +
        `Then archive it again with \`streambus backup reset ${name}\`. To go back instead, and lose ` +
        `its newer records, run ${restoreCommand({ topics: [name], replace: true })}.`,
    }))
  const isLong = catalog.head.timeMs - (catalog.head.wholeMs ?? catalog.head.oldestMs) > 30_000
  if (
    isLong &&
    countOf('behind') > 0 &&
    backlogBytes === 0 &&
    problems.length === 0 &&
    catalog.head.region.role !== 'standby'
  ) {
    const what = `No leader archives some partitions of ${listText(namesOf('behind'))}.`
    own.push({
      code: 'OTHER',
      severity: 'warning',
      what,
      remedy: 'Give every broker archiveUrl, and see `streambus cluster status`.',
    })
  }
  return {
    storedBytes: entries.reduce((sum, entry) => sum + bytesFrom(entry, entry.start), 0),
    partitions: {
      current: countOf('current'),
      behind: countOf('behind') + countOf('reset'),
      diverged: countOf('diverged'),
    },
    verification: verificationOf(entries),
    problems: [...problems, ...own, ...damageProblemsOf(topics)],
  }
}

function verificationOf(entries: readonly PartitionEntry[]): VerificationStatus {
  let [sinceMs, leftBytes, damagedPartitions] = [Infinity, 0, 0]
  for (const entry of entries) {
    const { start, chunkedEnd, verifiedMs, pass, damaged } = entry
    if (start < chunkedEnd) sinceMs = Math.min(sinceMs, verifiedMs ?? pass?.timeMs ?? Infinity)
    if (pass !== undefined) leftBytes += bytesFrom(entry, pass.baseOffset) - bytesFrom(entry, pass.endOffset)
    if (damaged !== undefined) damagedPartitions++
  }
  return { sinceMs: sinceMs < Infinity ? sinceMs : undefined, leftBytes, damagedPartitions }
}

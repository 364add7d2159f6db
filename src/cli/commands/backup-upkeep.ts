/**
 * `backup keep | forget | reset | rekey | start-over`.
 * Runs on: main. Touches: the client, stdout; asks on a terminal before backups are given up.
 */
import type { Erasure, PointChoice, PointList } from '#core/archive/archive-api.js'
import { keysText } from '#core/archive/archive-summary.js'
import { copyNameOf, restoreCommand } from '#core/archive/restore-request.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type Approval, approve, namesText, pointText, printSentences, timeText } from '../archive/archive-lines.js'
import { type ArchiveSession, unlessInterrupted, withArchive } from '../archive/archive-session.js'
import type { Invocation } from '../environment.js'
import { countOf, notice, printOutcome } from '../output.js'
import { requireTopic } from '../with-client.js'

export async function keepPoint(invocation: Invocation, name: string, { at }: { at?: PointChoice }): Promise<void> {
  const point = await withArchive(invocation, async (session) => {
    const { newest } = await session.status()
    const kept = await session.ask('keep', { name, at })
    if (at === undefined && kept.number < (newest?.number ?? 0))
      notice(invocation, 'warning: this is the last whole point, and it lacks the newest records')
    return kept
  })
  printOutcome(invocation, `keeping ${pointText(point)} as ${name}`, { name, ...point })
}

export interface ForgetOptions extends Approval {
  readonly before?: number
  readonly wait?: boolean
}

export async function forget(invocation: Invocation, name: string | undefined, options: ForgetOptions): Promise<void> {
  const { before } = options
  if ((name === undefined) === (before === undefined)) {
    throw new StreamBusError('USAGE', name === undefined ? 'no point is named' : 'a time takes no name', {
      remedy: 'Give the name of a kept point, or --before TIME.',
    })
  }
  // `--before 0s` also means the points that are written while the operator reads the question.
  const isNow = before !== undefined && Math.abs(Date.now() - before) < 1000
  await withArchive(invocation, async (session) => {
    const list = await session.ask('list', {})
    const what = name ?? `the points before ${timeText(before!)}`
    printSentences(
      invocation,
      name === undefined ? lossBefore(list, isNow ? Date.now() : before!) : lossOfName(list, name),
    )
    await approve(invocation, options, `forget ${what}`, { name, beforeMs: before })
    const beforeMs = isNow ? Math.max(before, Date.now()) : before
    // Only the point that this request writes shares nothing with earlier ones. It stays whatever the time is, while
    // our own time would keep a point that began as the request travelled, or by a clock that is ahead of ours.
    const { oldest, point } = await session.ask('forget', { name, beforeMs: isNow ? Number.MAX_SAFE_INTEGER : before })
    const isErasing = name === undefined && options.wait !== false
    const erasure = isErasing ? await erase(session, point) : undefined
    printSentences(invocation, erasure?.left ?? [])
    const erased = erasure === undefined ? '' : `, and deleted ${countOf(erasure.deleted, 'object')}`
    const line = `forgot ${what}${erased}; the oldest is ${pointText(oldest)}`
    printOutcome(invocation, line, { name, beforeMs, oldest, ...erasure, done: true })
  })
}

async function erase(session: ArchiveSession, point: number): Promise<Erasure> {
  let erasure!: Erasure
  const erasing = session.repeat(async () => {
    erasure = await session.ask('sweep', { point })
    return erasure.isDone ? undefined : `deleting what no point needs: ${countOf(erasure.deleted, 'object')} so far`
  })
  await unlessInterrupted(session.invocation, 'the points are forgotten, and the cluster goes on deleting', erasing)
  return erasure
}

function lossOfName({ named }: PointList, name: string): string[] {
  const point = named.find((one) => one.name === name)
  if (point !== undefined) return [`${name} is ${pointText(point)}. Without its name, it expires like any other.`]
  throw new StreamBusError('ARCHIVE_REFUSED', `no point is kept as "${name}"`, {
    remedy:
      named.length === 0
        ? 'No point has a name.'
        : `The names are ${namesText(
            named.map((one) => one.name),
            20,
          )}.`,
  })
}

function lossBefore({ named, deleted, replaced, leftOut }: PointList, beforeMs: number): string[] {
  const namesOf = (all: PointList['deleted']): string[] => [
    ...new Set(all.flatMap(({ name, deletedMs }) => (deletedMs <= beforeMs ? name : []))),
  ]
  const [lost, earlier] = [namesOf(deleted), namesOf([...replaced, ...leftOut])]
  const kept = named.filter(({ timeMs }) => timeMs < beforeMs).map(({ name }) => name)
  return [
    `You will be unable to restore to a time before ${timeText(beforeMs)}. The newest whole point stays.`,
    ...(lost.length === 0 ? [] : [`These deleted topics can't be undeleted afterwards: ${namesText(lost)}.`]),
    ...(earlier.length === 0 ? [] : [`Earlier topics with these names go too: ${namesText(earlier)}.`]),
    ...(kept.length === 0 ? [] : [`These named points stay, with their records: ${namesText(kept)}.`]),
  ]
}

export function resetTopic(invocation: Invocation, topic: string, options: Approval): Promise<void> {
  return withArchive(invocation, async (session) => {
    await session.status()
    await requireTopic(invocation, session.client, topic)
    printSentences(invocation, [
      `${topic} will be archived again, as the brokers have it now.`,
      'New points will lack any records that only the archive has.',
    ])
    await approve(invocation, options, `reset the backup of ${topic}`, { topic })
    await session.ask('reset', { topic })
    printOutcome(invocation, `archiving ${topic} again`, { topic, done: true })
  })
}

export function rekey(invocation: Invocation, { wait }: { wait: boolean }): Promise<void> {
  return withArchive(invocation, async (session) => {
    const before = await session.status()
    await session.ask('rekey', {})
    const continues = `the cluster encrypts its archive again; watch it with: ${invocation.typed} backup status`
    if (!wait) return printOutcome(invocation, continues, { done: false })
    // A report may be a second old.
    const sinceMs = (await session.status()).nowMs
    const watching = session.watch(({ keys, nowMs }) => {
      const isFresh = keys?.state !== before.keys?.state || nowMs > sinceMs + 2000
      return keys?.state === 'rekeying' ? keysText(keys) : isFresh ? undefined : 'beginning'
    })
    const { keys } = await unlessInterrupted(invocation, continues, watching)
    if (keys?.state === 'mixed') {
      throw new StreamBusError('ARCHIVE_REFUSED', 'a broker has encrypted with another key meanwhile', {
        remedy: 'Give all brokers the same first key in archiveKeyFile, and run the command again.',
      })
    }
    printSentences(invocation, keys === undefined ? [] : [keysText(keys)])
    printOutcome(invocation, 'new points need only the first key', { keys, done: true })
  })
}

export function startOver(invocation: Invocation, options: Approval): Promise<void> {
  return withArchive(invocation, async (session) => {
    const { url, region } = await session.status()
    const { tiered } = await session.ask('planStartOver', {})
    const peerUrl = region.role === 'primary' && tiered.length > 0 ? region.peerUrl : ''
    printSentences(invocation, [
      `The cluster will begin a new archive at ${url}.`,
      'It gives up all earlier points, and the tiered records that only the old archive had.',
      ...(tiered.length === 0 ? [] : [`These topics are tiered: ${namesText(tiered, 20)}.`]),
      ...(peerUrl === '' ? [] : ['The standby drops those records too, but first keeps them in a named point.']),
    ])
    await approve(invocation, options, 'give up the old archive', { url, tiered })
    const { pointName } = await session.ask('startOver', {})
    if (peerUrl !== '' && pointName !== undefined) printSentences(invocation, wayBackOf(tiered, peerUrl, pointName))
    const line = `began a new archive; to wait for its first whole point, run: ${invocation.typed} backup now`
    printOutcome(invocation, line, { url, tiered, pointName, done: true })
  })
}

function wayBackOf(topics: readonly string[], from: string, name: string): string[] {
  return [
    ...topics.map((topic) => {
      const command = restoreCommand({ from, at: { name }, topics: [topic], as: copyNameOf(topic, name), rough: true })
      return `Once the standby has caught up, get a copy of ${topic} with ${command}.`
    }),
    `Then give the standby's point up with \`streambus --server OTHER_REGION backup forget ${name}\`.`,
  ]
}

/**
 * `region status | follow | switch | promote | rejoin`.
 * Runs on: main. Touches: the client, stdout; asks on a terminal before records are given up.
 */
import type { ArchiveStatus, RegionStatus, RejoinPlan } from '#core/archive/archive-api.js'
import { archiveProblemsOf, archiveStateText } from '#core/archive/archive-summary.js'
import { copyNameOf, restoreWords } from '#core/archive/restore-request.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { preciseSpanText, spanText } from '#core/base/text/quantities.js'
import {
  type Approval,
  approve,
  namesText,
  printProblems,
  printSentences,
  restoreText,
  timeText,
} from '../archive/archive-lines.js'
import { type ArchiveSession, clock, unlessInterrupted, withArchive } from '../archive/archive-session.js'
import type { Invocation } from '../environment.js'
import { notice, printFacts, printJson, printLine, printOutcome, printTable } from '../output.js'

/** Returns false if the archive has an error. */
export async function regionStatus(invocation: Invocation): Promise<boolean> {
  const { archive, uptimeMs } = await withArchive(invocation, (session) => session.read())
  const { region, url, restore, nowMs } = archive
  const problems = archiveProblemsOf(archive, uptimeMs)
  if (invocation.isJson) printJson({ ...region, url, nowMs, restore, problems })
  else {
    printFacts([
      [
        'this region',
        `${region.peerUrl === '' && region.role === 'primary' ? 'primary, ' : ''}${archiveStateText(archive)}`,
      ],
      ['term', region.term],
      ['archive', url],
      ['other region', peerText(archive)],
      ...(region.peerUrl === '' ? [] : [['its archive', region.peerUrl] as const]),
      ...(restore === undefined ? [] : [['copying', restoreText(restore)] as const]),
    ])
    printProblems(invocation, problems)
  }
  return problems.every(({ severity }) => severity !== 'error')
}

function peerText({ region: { peer, peerUrl }, nowMs }: ArchiveStatus): string {
  if (peerUrl === '') return 'none; set peerArchiveUrl, as in docs/operating/regions.md'
  if (peer === undefined) return 'unknown: its archive is empty or out of reach'
  return `${peer.role} in term ${peer.term}, seen ${spanText(Math.max(0, nowMs - peer.seenMs))} ago`
}

/** Waits for a step that the cluster has stored, and continues without this command. */
function waitFor(
  session: ArchiveSession,
  doing: string,
  isDone: (region: RegionStatus) => boolean,
): Promise<ArchiveStatus> {
  const { invocation } = session
  const watching = session.watch((archive) => {
    if (isDone(archive.region)) return undefined
    return `${doing}: ${archive.restore ? restoreText(archive.restore) : archiveStateText(archive)}`
  })
  const message = `the cluster continues ${doing}; watch it with: ${invocation.typed} region status`
  return unlessInterrupted(invocation, message, watching)
}

export function waitUntilFollowing(session: ArchiveSession): Promise<ArchiveStatus> {
  return waitFor(session, 'catching up', ({ followedMs }) => followedMs !== undefined)
}

export function follow(invocation: Invocation, { wait }: { wait: boolean }): Promise<void> {
  return withArchive(invocation, async (session) => {
    await session.ask('follow', {})
    if (!wait) {
      const line = `following the primary; watch it with: ${invocation.typed} region status`
      return printOutcome(invocation, line, { done: false })
    }
    const archive = await waitUntilFollowing(session)
    printOutcome(invocation, `this region is a ${archiveStateText(archive)}`, { ...archive.region, done: true })
  })
}

export function hasSwitched({ role, term, peer }: RegionStatus): boolean {
  return role === 'standby' && peer?.role === 'primary' && peer.term === term
}

export function switchRegion(invocation: Invocation): Promise<void> {
  return withArchive(invocation, async (session) => {
    if (!invocation.isJson) notice(invocation, 'checking that the standby runs')
    await session.ask('switch', {})
    // The broker answers as soon as it has fenced itself.
    const startMs = clock.nowMs()
    const { region } = await waitFor(session, 'switching', hasSwitched)
    // This region learns of the new primary a little after that one takes writes.
    const pauseMs = Math.round(clock.nowMs() - startMs)
    printSentences(invocation, ['Point your clients at the other region, and restart them.'])
    const line = `the other region is the primary now; writes paused for at most ${preciseSpanText(pauseMs)}`
    printOutcome(invocation, line, { ...region, pauseMs, done: true })
  })
}

export async function promote(invocation: Invocation, options: Approval & { force?: boolean }): Promise<void> {
  if (!options.force) {
    throw new StreamBusError('USAGE', 'a promotion can lose the newest records, so it needs --force', {
      remedy: 'If the primary still runs, `streambus --server OTHER_REGION region switch` loses nothing.',
    })
  }
  await withArchive(invocation, async (session) => {
    const archive = await session.status()
    const { role, followedMs, peer, change } = archive.region
    if (role === 'primary')
      throw new StreamBusError('ARCHIVE_REFUSED', 'this cluster is the primary', {
        remedy: 'Run the command on the standby.',
      })
    const step =
      role === 'fenced' && change === undefined
        ? 'This region is fenced, and would take writes again, with the topics that it has now.'
        : 'This region has all its own records, and calls its switch off.'
    const isHandingOver = role === 'fenced' || (followedMs === undefined && peer?.role === 'standby')
    printSentences(invocation, [
      isHandingOver
        ? step
        : followedMs === undefined
          ? 'This standby has not caught up yet.'
          : `This standby has everything up to ${timeText(followedMs)}. Newer records may be lost.`,
      `The other region: ${peerText(archive)}.`,
      isHandingOver
        ? 'Offsets may leap, in case it has taken writes meanwhile.'
        : 'Stop it if you can: it takes writes until it sees the promotion.',
      ...(isHandingOver ? [] : ["Offsets leap by 5,000,000,000. A group's lag includes that until it has caught up."]),
    ])
    await approve(invocation, options, 'make this region the primary', archive.region)
    const answer = await session.ask('promote', {})
    const { region } = await waitFor(
      session,
      'taking over',
      ({ role, change }) => role === 'primary' || change === undefined,
    )
    if (region.role !== 'primary') {
      throw new StreamBusError('ARCHIVE_REFUSED', 'the other region has taken the role back meanwhile', {
        remedy: 'It stays the primary, and this one takes no writes.',
      })
    }
    const loss = isHandingOver ? '' : `; records written after ${timeText(answer.followedMs)} may be missing`
    printSentences(invocation, ['Point your clients at this region, and restart them.'])
    const line = `this region is the primary now${loss}`
    printOutcome(invocation, line, { ...region, ...answer, done: true })
  })
}

export function rejoin(invocation: Invocation, options: Approval): Promise<void> {
  return withArchive(invocation, async (session) => {
    const { url } = await session.status()
    const plan = await session.ask('planRejoin', {})
    if (!invocation.isJson) printRejoinPlan(plan)
    await approve(invocation, options, 'make this region a standby', plan)
    const answer = await session.ask('rejoin', {})
    const { pointName, unsent } = answer
    const commands = [...new Set(unsent.map(({ topic }) => topic))].map((topic) => {
      const request = { from: url, at: { name: pointName }, topics: [topic], as: copyNameOf(topic, pointName) }
      return `  ${invocation.environment.typed} --server PRIMARY restore ${restoreWords(request)}`
    })
    const advice =
      `The unsent records are kept in the point "${pointName}". ` +
      `This restores their whole topics:\n${commands.join('\n')}\n`
    if (commands.length > 0) printSentences(invocation, advice.split('\n'))
    await waitFor(session, 'rejoining', ({ role }) => role === 'standby')
    printOutcome(invocation, 'this region is a standby now', { ...answer, url, done: true })
  })
}

function printRejoinPlan({ unsent, recreated }: RejoinPlan): void {
  if (unsent.length === 0) printLine('The primary has all records of this region.')
  else {
    printLine('The primary may lack these records:\n')
    printTable(
      ['TOPIC', 'PARTITION', 'FIRST OFFSET', 'LAST OFFSET'],
      unsent.map((range) => [range.topic, range.partition, String(range.fromOffset), String(range.endOffset - 1)]),
    )
    printLine('')
  }
  if (recreated.length > 0)
    printLine(`These topics are deleted here, and copied again if the primary has them: ${namesText(recreated, 20)}.`)
}

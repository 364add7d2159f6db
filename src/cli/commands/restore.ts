/**
 * `restore` and `topic undelete`.
 * Runs on: main. Touches: the client, stdout; asks on a terminal before anything is destroyed.
 */
import type { RestorePlan, RestoreRequest } from '#core/archive/archive-api.js'
import { archiveStateText } from '#core/archive/archive-summary.js'
import { laterWarnings, shownPointOf } from '#core/archive/plan-texts.js'
import { recordsText, sumOf } from '#core/archive/record-counts.js'
import { copyNameOf, restoreCommand } from '#core/archive/restore-request.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { spanText } from '#core/base/text/quantities.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { type Approval, approve, namesText, pointText, printSentences, restoreText } from '../archive/archive-lines.js'
import { type ArchiveSession, clock, unlessInterrupted, withArchive } from '../archive/archive-session.js'
import { accessText, pointsText, printPlan } from '../archive/plan-lines.js'
import { canAsk } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { countOf, notice, printOutcome } from '../output.js'
import { waitUntilFollowing } from './region.js'

export interface RestoreOptions extends Approval, Omit<RestoreRequest, 'configs'> {
  readonly all?: boolean
  readonly config?: Readonly<Record<string, string>>
  /** True with --wait, and false with --no-wait. */
  readonly wait?: boolean
  readonly cancel?: boolean
}

/** Covers the difference between our timer and the broker's. */
const extraWaitMs = 1000

export function restore(invocation: Invocation, options: RestoreOptions): Promise<void> {
  const { all, config, wait, cancel, yes: _yes, ...rest } = options
  const isAccessOnly = rest.access === true && rest.topics === undefined && !all
  const request: RestoreRequest = { ...rest, configs: config, ...(isAccessOnly && { access: 'only' }) }
  const isBare = all === undefined && Object.values(request).every((value) => value === undefined)
  if (isBare && cancel) return withArchive(invocation, (session) => cancelRestore(session, options))
  if (isBare && wait) return withArchive(invocation, attach)
  refuseMistakes(options)
  return withArchive(invocation, (session) => start(session, request, options))
}

function refuseMistakes({ topics, all, as, force, takeOver, cancel, access }: RestoreOptions): void {
  const mistakes: readonly (readonly [isMade: boolean | undefined, message: string, remedy: string])[] = [
    [cancel, '--cancel takes no other options', 'It stops the whole restore that is running.'],
    [topics === undefined && !all && !access, 'no topic is named', 'Use --topics A,B, or --all for the whole cluster.'],
    [as !== undefined && topics?.length !== 1, '--as needs exactly one topic', 'Name it with --topics.'],
    [force && !takeOver, '--force applies to --take-over only', 'To delete existing topics, use --replace.'],
  ]
  const [, message, remedy = ''] = mistakes.find(([isMade]) => isMade) ?? []
  if (message !== undefined) throw new StreamBusError('USAGE', message, { remedy })
}

async function start(session: ArchiveSession, request: RestoreRequest, options: RestoreOptions): Promise<void> {
  const { invocation } = session
  let plan = await session.ask('planRestore', request)
  const shown = plan
  if (!invocation.isJson) printPlan(invocation, plan)
  const question = questionOf(request, plan, canAsk() && !invocation.isJson)
  if (question !== undefined) await approve(invocation, options, question, plan)
  if (plan.waitMs > 0 && !request.force) plan = await planAfterSilence(session, request, plan)
  const started = await session.ask('restore', { ...request, at: shownPointOf(request, plan) })
  if (!invocation.isJson) printSentences(invocation, laterWarnings(shown, started))
  const isStandby = started.role === 'standby'
  if (options.wait === false) {
    const line = isStandby
      ? `this region is a standby again; watch it catch up with: ${invocation.typed} region status`
      : `the restore has begun; watch it with: ${invocation.typed} restore --wait`
    return printOutcome(invocation, line, { ...started, done: false })
  }
  if (isStandby) {
    const line = `this region is a ${archiveStateText(await waitUntilFollowing(session))}`
    return printOutcome(invocation, line, { ...started, done: true })
  }
  await waitForRestore(
    session,
    started.topics.map(({ as }) => as),
  )
  if (!invocation.isJson) printSentences(invocation, await replacedLines(session, started))
  printOutcome(invocation, restoredText(request, started), { ...started, done: true })
}

/** A replaced topic may have got records until it was closed, so only the archive knows how many it had. */
async function replacedLines(session: ArchiveSession, { topics }: RestorePlan): Promise<string[]> {
  const names = topics.flatMap(({ as, replaced }) => (replaced === undefined ? [] : as))
  const list = names.length === 0 ? undefined : await session.ask('list', {}).catch(() => undefined)
  return names.flatMap((name) => {
    const { point, count } = list?.replaced.filter((one) => one.name === name).at(-1) ?? {}
    if (point === undefined || count === undefined || count.records === 0) return []
    const command = restoreCommand({ topics: [name], at: { number: point }, as: copyNameOf(name, `at-${point}`) })
    return `The replaced ${name} had ${recordsText(count)}. If you need them, run ${command}.`
  })
}

/** Scripts need --yes only to destroy something, or to restore nothing where there is something. */
function questionOf(
  { takeOver, access, replace }: RestoreRequest,
  plan: RestorePlan,
  isPerson: boolean,
): string | undefined {
  const { topics, warningCount } = plan
  if (takeOver) return 'take the archive over from the old cluster for good'
  const replaced = topics.filter(({ isReplacing }) => isReplacing).map(({ as }) => as)
  if (access) return `replace the ${accessText}${replaced.length === 0 ? '' : `, and ${namesText(replaced)}`}`
  if (replace)
    return replaced.length === 0
      ? 'restore, and replace what exists by then'
      : `delete and replace ${namesText(replaced)}`
  const isEmpty = topics.every(({ count }) => count?.records === 0)
  if (isEmpty && topics.some(({ fullerPoints }) => fullerPoints.length > 0)) return 'restore without any records'
  return isPerson && warningCount > 0 ? 'restore in spite of that' : undefined
}

async function planAfterSilence(
  session: ArchiveSession,
  request: RestoreRequest,
  { waitMs, role }: RestorePlan,
): Promise<RestorePlan> {
  notice(session.invocation, `waiting ${spanText(waitMs + extraWaitMs)} to see whether the old cluster still runs`)
  await clock.sleep(waitMs + extraWaitMs)
  const plan = await session.ask('planRestore', request)
  if (plan.waitMs === 0 && plan.role === role) return plan
  if (plan.waitMs === 0) {
    throw new StreamBusError('ARCHIVE_REFUSED', "the other region's role has changed, so nothing was restored", {
      remedy: 'Run the command again, and read the new plan.',
    })
  }
  throw new StreamBusError('ARCHIVE_REFUSED', 'the old cluster still writes to the archive, so nothing was restored', {
    remedy: 'Stop its brokers, and try again. To end its backups while it goes on running, add --force.',
  })
}

async function waitForRestore(session: ArchiveSession, names: readonly string[]): Promise<void> {
  const { invocation, client } = session
  await unlessInterrupted(
    invocation,
    `the restore continues; watch it with: ${invocation.typed} restore --wait`,
    session.watch(({ restore }) => restore && `restoring: ${restoreText(restore)}`),
  )
  // A cancelled restore also leaves the status, but its topics are gone.
  const existing = new Set((await client.admin().listTopics()).map(({ name }) => name))
  const missing = names.filter((name) => !existing.has(name) && !name.startsWith('__'))
  if (missing.length === 0) return
  throw new StreamBusError('ARCHIVE_REFUSED', `the restore ended without ${namesText(missing)}`, {
    remedy: 'Someone cancelled it, or deleted the topics. `streambus backup status` shows any problems.',
  })
}

function restoredText({ takeOver }: RestoreRequest, plan: RestorePlan): string {
  const { topics, point, access, warningCount } = plan
  const warnings = warningCount === 0 ? '' : `; the plan had ${countOf(warningCount, 'warning')}`
  if (topics.length === 0 && access !== undefined)
    return `restored ${accessText} from ${pointText(access.point)}${warnings}`
  const done = takeOver ? 'took the archive over' : 'went through the schemas'
  if (topics.length === 0) return `${done}; ${pointText(point)} has no topics${warnings}`
  const what = topics.length === 1 ? `topic ${visibleInLine(topics[0]!.as)}` : countOf(topics.length, 'topic')
  const counts = topics.flatMap(({ count }) => count ?? [])
  if (counts.length === 0) return `restored ${what} from ${pointText(point)}`
  const total = sumOf(counts)
  if (total.records === 0) return `created ${what} without records, as in ${pointsText(plan)}${warnings}`
  return `restored ${what} from ${pointsText(plan)}, with ${recordsText(total)}${warnings}`
}

async function attach(session: ArchiveSession): Promise<void> {
  const { restore, region } = await session.status()
  if (restore === undefined) return printOutcome(session.invocation, 'no restore is running', { done: true })
  // The status names only the first topics, and a standby follows deletions.
  await waitForRestore(session, region.role === 'primary' ? restore.topics : [])
  const line = `finished the restore from ${pointText(restore.point)}`
  printOutcome(session.invocation, line, { point: restore.point, done: true })
}

async function cancelRestore(session: ArchiveSession, options: Approval): Promise<void> {
  const { invocation } = session
  const { restore } = await session.status()
  if (restore === undefined) return printOutcome(invocation, 'no restore is running', { cancelled: false })
  printSentences(invocation, [
    `Restoring ${namesText(restore.topics)}: ${restoreText(restore)}.`,
    'Its topics will be deleted, also those that are full. A topic that was deleted to make way for one stays deleted.',
  ])
  await approve(invocation, options, 'cancel the restore', restore)
  await session.ask('cancelRestore', {})
  printSentences(invocation, [
    `The archive keeps point ${restore.point.number}. To restore only some of its topics, name them with --topics.`,
  ])
  printOutcome(invocation, 'cancelled the restore', { cancelled: true })
}

/**
 * `migrate plan | copy | verify | finish`: moving topics and groups from Kafka, and back.
 * Runs on: main. Touches: both clusters, stdout, stderr.
 */
import { visibleInLine } from '#core/base/text/safe-text.js'
import { copyAccess, uncopiedLines } from '#src/tools/migrate/access-copier.js'
import { failure } from '#src/tools/migrate/failure.js'
import { Migration } from '#src/tools/migrate/migration.js'
import { checkedPlans, preview } from '#src/tools/migrate/preview.js'
import { findingOf, problemsOf, type Progress, someOf } from '#src/tools/migrate/progress.js'
import type { Route } from '#src/tools/migrate/route.js'
import { pause, unlessAborted, whenSlow } from '#src/tools/migrate/tasks.js'
import { Throttle } from '#src/tools/migrate/throttle.js'
import { isBegun, Planner, type TopicPlan } from '#src/tools/migrate/topic-plans.js'
import { verify as verifyTopics } from '#src/tools/migrate/verify.js'
import { leftGroupWarnings, leftRecordWarnings, transactionHint } from '#src/tools/migrate/warnings.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import {
  accessLines,
  behindOf,
  previewLines,
  previewTable,
  problemText,
  usesOf,
  verdictTable,
} from '../migrate/migration-lines.js'
import { MigrationScreen } from '../migrate/migration-screen.js'
import { commandFor, type RouteOptions, withRoute } from '../migrate/with-route.js'
import { countOf, notice, onInterrupt, printJson, printLine, printOutcome } from '../output.js'
import { startProgress } from '#src/terminal/progress.js'
import { migrateSchemas } from '../migrate/migrate-schemas.js'

interface CopyOptions extends RouteOptions {
  readonly rate?: number
  readonly untilCaughtUp?: boolean
  readonly idle: number
}

interface FinishOptions extends RouteOptions {
  readonly idle: number
  readonly timeout: number
  readonly force?: boolean
}

/** With --until-caught-up, how long to wait for a problem that looks temporary. */
const maxWaitMs = 120_000
/** A poll counts as stalled after twice the previous poll's duration plus this time. */
const stallMs = 3000
const maxDifferences = 20

const copiedText = (counts: string): string => `Copied ${counts}.`

function printLines(lines: readonly string[]): void {
  for (const line of lines) printLine(visibleInLine(line))
}

export function plan(invocation: Invocation, options: RouteOptions): Promise<void> {
  return withRoute(invocation, options, async (route) => {
    await migrateSchemas(invocation, options, 'plan')
    const seen = await preview(route, new Planner(route))
    const { topics, groups, access, notes, warnings, problems } = seen
    if (problems.length > 0) invocation.environment.end(ExitCode.failed)
    if (invocation.isJson)
      return printJson({ keepsOffsets: route.keepsOffsets, topics, groups, access, notes, warnings, problems })
    printLines([...previewTable(seen), '', ...previewLines(route, seen)])
    if (problems.length > 0 || topics.every(({ state }) => state === 'finished' || state === 'left out')) return
    printLines([
      '',
      `Nothing was changed. To ${seen.hasBegun ? 'continue' : 'start'}: ${commandFor(invocation, 'copy', options)}`,
    ])
  })
}

export function copy(invocation: Invocation, options: CopyOptions): Promise<void> {
  return withRoute(invocation, options, async (route) => {
    const planner = new Planner(route)
    const seen = await preview(route, planner)
    const isRefused = !seen.hasBegun && seen.problems.some(({ isPassing }) => !isPassing)
    // Once the copy runs, it reports its problems itself.
    const lines = previewLines(route, isRefused ? seen : { ...seen, problems: [] })
    for (const line of lines) if (line !== '' || !invocation.isJson) notice(invocation, visibleInLine(line))
    if (isRefused) throw failure('nothing was copied', 'Remove what is in the way, and run this again.')
    await migrateSchemas(invocation, options, 'copy')
    if (seen.access.acls.length > 0) {
      const access = await copyAccess(route, planner.ledger, await checkedPlans(route, planner), 'copy')
      const news = uncopiedLines(access).filter((line) => !seen.notes.includes(line))
      for (const line of [...accessLines(access, copiedText), ...news]) notice(invocation, visibleInLine(line))
    }
    const screen = new MigrationScreen(invocation, route, commandFor(invocation, 'finish', options))
    const migration = new Migration(route, {
      beginsTopics: true,
      holdsLastGaps: true,
      bytesPerSecond: options.rate,
      idleMs: options.idle,
      report: screen.report,
    })
    let fineMs = performance.now()
    const progress = await follow(migration, screen, ({ phase, problems }) => {
      if (problems.length === 0) fineMs = performance.now()
      return (
        phase === 'finished' ||
        (options.untilCaughtUp === true && (phase !== 'copying' || performance.now() - fineMs > maxWaitMs))
      )
    })
    if (progress === undefined) {
      if (options.untilCaughtUp === true) invocation.environment.end(ExitCode.failed)
      return notice(invocation, 'Stopped. Nothing is lost: the same command continues the copy.')
    }
    if (progress.problems.length > 0)
      throw failure("the copy hasn't caught up", 'Remove the problem above, and run this again to continue.')
  })
}

/** Polls until `isOver`, and then stops the copy. Returns undefined if it was interrupted. */
async function follow(
  migration: Migration,
  screen: MigrationScreen,
  isOver: (progress: Progress) => boolean | Promise<boolean>,
): Promise<Progress | undefined> {
  const ending = new AbortController()
  const stopListening = onInterrupt(() => ending.abort())
  let lookMs: number | undefined
  try {
    for (let waitMs = 50; !ending.signal.aborted; waitMs = Math.min(2 * waitMs, 1000)) {
      const startedMs = performance.now()
      const look = unlessAborted(migration.look(), ending.signal)
      const progress = await (lookMs === undefined
        ? look
        : whenSlow(look, stallMs + 2 * lookMs, () => screen.showStall()))
      lookMs = performance.now() - startedMs
      if (progress === undefined) break
      screen.show(progress)
      if (await unlessAborted(Promise.resolve(isOver(progress)), ending.signal)) {
        await migration.stop()
        return progress
      }
      // With thousands of topics and groups a poll is slow, and must not keep the clusters busy.
      await pause(Math.min(5000, Math.max(waitMs, 2 * lookMs)), ending.signal)
    }
    return undefined
  } finally {
    stopListening()
    screen.end()
    // Writes that are under way end with the connections, as if the process were killed.
    void migration.stop()
  }
}

async function begunPlans(
  invocation: Invocation,
  options: RouteOptions,
  route: Route,
  planner: Planner,
): Promise<TopicPlan[]> {
  const plans = await checkedPlans(route, planner)
  if (plans.some((one) => isBegun(one) || (one.state === 'blocked' && one.hasBegun))) return plans
  const [problem] = problemsOf(
    plans.flatMap((one) => (one.state === 'blocked' ? [findingOf(one.name, one.problem)] : [])),
  )
  if (problem !== undefined) throw failure(`no topic is being copied to ${route.target.name}`, problemText(problem))
  throw failure(
    `none of the topics has been copied to ${route.target.name}`,
    `Start with: ${commandFor(invocation, 'copy', options)}`,
  )
}

function uncopiedOf(plans: readonly TopicPlan[]): string[] {
  return plans.filter((one) => !isBegun(one)).map(({ name }) => name)
}

export function verify(invocation: Invocation, options: RouteOptions & { readonly rate?: number }): Promise<void> {
  return withRoute(invocation, options, async (route) => {
    const planner = new Planner(route)
    const plans = await begunPlans(invocation, options, route, planner)
    await migrateSchemas(invocation, options, 'verify')
    const begun = plans.filter(isBegun)
    const total = begun.reduce((sum, { source }) => sum + source.partitions.length, 0)
    const bar = await startProgress({ title: 'Comparing', total, unit: 'partitions' })
    const topics = await verifyTopics(route, planner, begun, {
      throttle: new Throttle(options.rate),
      onProgress: (done) => bar.update(done),
    }).finally(() => bar.end())
    const blocked = plans.flatMap((one) =>
      one.state === 'blocked' && one.hasBegun ? [`${one.name}: ${one.problem.message}`] : [],
    )
    const differences = [...blocked, ...topics.flatMap((topic) => topic.differences)]
    const uncopied = uncopiedOf(plans)
    const warnings = await leftGroupWarnings(route, begun)
    if (differences.length > 0) invocation.environment.end(ExitCode.failed)
    if (invocation.isJson)
      return printJson({ isEqual: differences.length === 0, topics, differences, uncopied, warnings })
    printLines([
      ...verdictTable(route, topics),
      '',
      ...(uncopied.length === 0 ? [] : [`Not compared: ${someOf(uncopied)}.`]),
      ...warnings.slice(0, maxDifferences).map((text) => `Watch out: ${text}`),
    ])
    const records = topics.reduce((sum, topic) => sum + topic.records, 0)
    if (differences.length === 0)
      return printLine(
        `${countOf(records, 'record')} of ${countOf(topics.length, 'topic')} compared: the checksums are equal.`,
      )
    printLines([
      `${countOf(differences.length, 'difference')}:`,
      ...differences.slice(0, maxDifferences).map((text) => `  - ${text}`),
    ])
    printLine('See "If something goes wrong" in docs/kafka/migration.md.')
  })
}

export function finish(invocation: Invocation, options: FinishOptions): Promise<void> {
  return withRoute(invocation, options, async (route) => {
    const planner = new Planner(route)
    await begunPlans(invocation, options, route, planner)
    const screen = new MigrationScreen(invocation, route)
    const migration = new Migration(route, { beginsTopics: false, idleMs: options.idle, report: screen.report })
    let deadlineMs = performance.now() + options.idle + options.timeout
    const mayFinish = ({ phase, topics }: Progress) =>
      phase === 'ready' ||
      phase === 'finished' ||
      (phase === 'caught-up' && options.force === true && topics.every(({ isLevel }) => isLevel))
    let lookCount = 0
    // It takes two polls to see what is using the source.
    const isLate = () => ++lookCount > 1 && performance.now() > deadlineMs
    let isChecked = false
    const progress = await follow(migration, screen, async (now) => {
      if (isChecked || !mayFinish(now)) return mayFinish(now) || now.phase === 'blocked' || isLate()
      const startedMs = performance.now()
      await migration.checkCompacted()
      isChecked = true
      // That can take long, so another poll must show that the source is still unused.
      deadlineMs += performance.now() - startedMs
      return false
    })
    if (progress === undefined) throw failure('interrupted; nothing was finished', 'Run this again when you are ready.')
    if (!mayFinish(progress)) throw unfinished(route, progress)
    await migrateSchemas(invocation, options, 'copy')
    const access = await copyAccess(route, planner.ledger, migration.plans, 'finish')
    const plans = await migration.finish()
    const topics = plans.map(({ name }) => name)
    const warnings = await leftRecordWarnings(route, plans)
    if (warnings.length > 0 && progress.phase === 'finished' && options.force !== true)
      invocation.environment.end(ExitCode.failed)
    const [groups, uncopied] = [progress.groups.map(({ name }) => name), uncopiedOf(migration.plans)]
    const { source, target } = route
    const lines = [
      `Finished ${countOf(topics.length, 'topic')}. Start your producers and consumers on ${target.name}:`,
      `  bootstrap.servers=${target.bootstrapServers}`,
      ...(uncopied.length === 0 ? [] : [`Still on ${source.name} only: ${someOf(uncopied)}.`]),
      ...(progress.phase === 'caught-up' ? [`What ${source.name} receives from now on is not copied.`] : []),
      ...warnings,
      ...accessLines(access, copiedText),
      ...[...uncopiedLines(access), ...access.warnings].map((line) => `Watch out: ${line}`),
    ]
    printOutcome(invocation, lines.map(visibleInLine).join('\n'), {
      topics,
      groups,
      uncopied,
      access,
      warnings,
      bootstrapServers: target.bootstrapServers,
    })
  })
}

function unfinished(route: Route, progress: Progress) {
  const [problem] = progress.problems
  if (problem !== undefined) return failure('nothing was finished', problemText(problem))
  const uses = usesOf(route, progress).map((use) => `${use}. `)
  if (progress.phase === 'copying' && uses.length === 0) {
    return failure(
      `nothing was finished: ${countOf(behindOf(progress), 'record')} are still to be copied`,
      'Let "migrate copy" catch up first.',
    )
  }
  const held = ` Records behind an open transaction can't be copied, even with --force. ${transactionHint(route)}`
  const isHeld = progress.topics.some(({ hasOpenTransaction }) => hasOpenTransaction)
  return failure(
    `nothing was finished: ${route.source.name} is still in use`,
    `${uses.join('')}Stop its clients, and run this again.${isHeld ? held : ''}`,
  )
}

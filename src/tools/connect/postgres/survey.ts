/**
 * Compares the catalog with what the connector knew, at its start and while it runs. Plans the copies that new tables
 * and partitions need, and records each gap.
 * Runs on: main. Touches: the database's catalog, the position.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Task } from '../connector.js'
import { type Database, isCatalogRace } from './database.js'
import { attachedOf, type Drift, driftOf, formerNamesOf, hasRow, sightingDriftOf } from './drift.js'
import type { Flaw } from './flaws.js'
import { type Inspected, inspect } from './inspection.js'
import { hasLargeValues } from './large-values.js'
import type { Ledger } from './ledger.js'
import { lsnOf } from './pgoutput.js'
import type { FollowedTable, Sighting, TableGap } from './position.js'
import { leavesOf, type Shape } from './shape.js'
import { standbyTroubleOf } from './slot.js'
import { expiryGapOf, noteTopic, tendTopic, type TopicFinding } from './topics.js'

interface Finding extends Inspected {
  readonly before: Shape | undefined
  readonly sightings: readonly Sighting[]
  drifts: readonly Drift[]
  /** Attached partitions that have rows. On version 14, also those that may have had some; see Ledger.renewalAfter. */
  readonly filled: number[]
  topic?: TopicFinding | undefined
}

/** What the first survey of a run must allow for. */
export interface Start {
  /** pg_upgrade has rebuilt the catalog since the last survey. */
  readonly isUpgraded: boolean
  /** A release before 0.27 ran last. It wrote a placeholder for each large value that PostgreSQL left out. */
  readonly hasPlaceholders: boolean
}

const minPauseMs = 1000
const maxPauseMs = 10_000
/** The pause is this many times as long as the survey, so that a large catalog costs the database little. */
const pauseFactor = 50
const maxRaces = 3
/** The clock of the worker that wrote the records may differ from this one's. */
const clockMarginMs = 60_000

export async function keepSurveying(database: Database, task: Task, ledger: Ledger): Promise<never> {
  for (let [pauseMs, failureCount] = [minPauseMs, 0]; ;) {
    await ledger.until(() => ledger.position.tables.some(({ sightings }) => sightings), pauseMs)
    const startedMs = performance.now()
    try {
      await survey(database, task, ledger, undefined)
      if (ledger.server.major >= 17) task.report(await standbyTroubleOf(database))
      failureCount = 0
    } catch (error) {
      if (!isCatalogRace(error) || ++failureCount > maxRaces) throw error
      await database.query('ROLLBACK')
    }
    pauseMs = Math.min(Math.max(pauseFactor * (performance.now() - startedMs), minPauseMs), maxPauseMs)
  }
}

export async function survey(database: Database, task: Task, ledger: Ledger, start: Start | undefined): Promise<void> {
  const { isUpgraded = false, hasPlaceholders = false } = start ?? {}
  // What the stream meets from now on may be newer than this survey's snapshot.
  const sighted = new Map(ledger.position.tables.map(({ id, sightings = [] }) => [id, [...sightings]]))
  const baselines = new Map(ledger.shapes)
  const { tables, isAltered } = await inspect(database, task, ledger.position.tables)
  const findings: Finding[] = []
  for (const table of tables) {
    const { known, shape: now } = table
    const [before, sightings] = [known && baselines.get(known.id), (known && sighted.get(known.id)) ?? []]
    const finding: Finding = { ...table, before, sightings, drifts: [], filled: [] }
    findings.push(finding)
    // Release 0.18 kept no shape to compare with.
    if (isAltered && known && !before && now?.generated.length)
      finding.drifts = [{ reason: `older records of ${now.sqlName} lack its generated columns` }]
    if (!known || !before || !now || (known.copy && !known.copy.isBegun)) continue
    const shapes = { before, now, isRebuilt: isUpgraded || isAltered }
    const passing = known.isOutbox ? [] : sightings.flatMap((sighting) => sightingDriftOf(sighting, shapes))
    finding.drifts = [...(await driftOf(database, known, shapes)), ...passing]
    for (const { id, sqlName, link, birth } of attachedOf(shapes)) {
      const isSuspect = now.publication.major === 14 && !link.endsWith(`/${birth}`)
      if (isSuspect || (!known.isOutbox && (await hasRow(database, sqlName)) !== false)) finding.filled.push(id)
    }
  }
  await database.query('COMMIT')
  for (const finding of findings) {
    finding.topic = await tendTopic(task, finding, start !== undefined)
    if (hasPlaceholders) finding.drifts = [...finding.drifts, ...(await placeholderDriftOf(database, finding))]
  }
  await ledger.commit(() => {
    const stored = JSON.stringify(ledger.position)
    const hasNewShapes = apply(task, ledger, findings)
    return hasNewShapes || JSON.stringify(ledger.position) !== stored
  })
}

async function placeholderDriftOf(database: Database, { known, facts, before, shape }: Finding): Promise<Drift[]> {
  if (known === undefined || facts.isOutbox || shape === undefined) return []
  if (before !== undefined && leavesOf(before).every(({ identity }) => identity === 'f')) return []
  if (
    !(await hasLargeValues(
      database,
      leavesOf(shape).map(({ id }) => id),
    ))
  )
    return []
  return [{ reason: `older records of ${shape.sqlName} may have a placeholder instead of a large value` }]
}

/** What a shape lacks for as long as it stays as it is. */
export function standingGapsOf(shape: Shape, flaws: readonly Flaw[], refusal?: string): TableGap[] {
  const gaps = flaws
    .filter(({ effect }) => effect !== 'risks')
    .map(({ reason, fix, effect }): TableGap => ({ reason, fix, ...(effect === 'blurs' && { isPassing: true }) }))
  if (shape.published !== null || gaps.some(({ isPassing }) => !isPassing)) return gaps
  const { name } = shape.publication
  const quote = refusal ? `PostgreSQL says "${refusal}". ` : ''
  const fix = `${quote}Run ALTER PUBLICATION ${name} ADD TABLE ONLY ${shape.sqlName}.`
  return [...gaps, { reason: `${shape.sqlName} has left the publication ${name}, or was never in it`, fix }]
}

/** Returns whether a shape must be stored. */
function apply(task: Task, ledger: Ledger, findings: readonly Finding[]): boolean {
  const { position } = ledger
  const earlier = position.tables
  const isFirst = earlier.length === 0
  position.tables = findings.map((finding) => finding.known ?? newEntryOf(task, ledger, finding, isFirst))
  const kept = new Set(position.tables)
  for (const table of earlier.filter((one) => !kept.has(one))) {
    ledger.setShape(table.id, undefined)
    const parent = ledger.tableOf(table.parentId)
    if (table.parentId === undefined) task.log(`no longer following the table that was ${table.sqlName}`)
    else if (parent && !parent.isOutbox && (!table.copy || table.copy.isBegun))
      ledger.addRemoval(
        parent,
        `${table.sqlName} no longer inherits from ${parent.sqlName}, and its rows got no deletions`,
      )
  }
  const standing = new Map<FollowedTable, TableGap[]>()
  let hasNewShapes = false
  for (const [index, finding] of findings.entries()) {
    const table = position.tables[index]!
    const root = ledger.tableOf(table.parentId) ?? table
    if (finding.topic) noteTopic(task, ledger, table, finding.known ?? finding.replaced, finding.topic)
    standing.set(root, [...(standing.get(root) ?? []), ...gapsNowOf(task, root, table, finding)])
    noteNames(task, ledger, table, finding)
    // A copy has set a baseline of its own meanwhile. The next survey compares with that.
    if (finding.known && ledger.shapes.get(table.id) !== finding.before) continue
    hasNewShapes = noteShape(ledger, table, finding) || hasNewShapes
  }
  for (const [root, gaps] of standing) {
    const lasting = root.gaps?.filter(
      ({ reason, isPassing }) => !isPassing || gaps.some((gap) => reason === gap.reason.slice(0, reason.length)),
    )
    // A fix that was made is no longer shown.
    root.gaps = lasting?.map(({ fix, ...gap }) =>
      gaps.some((one) => one.reason === gap.reason) ? { ...gap, fix } : gap,
    )
    if (root.gaps?.length === 0) root.gaps = undefined
    for (const gap of gaps.slice(0, 3)) ledger.addGap(root, gap)
  }
  return hasNewShapes
}

function newEntryOf(task: Task, ledger: Ledger, finding: Finding, isFirst: boolean): FollowedTable {
  const { facts, shape, replaced, isNew } = finding
  const wantsRows = task.settings['snapshot.mode'] === 'initial'
  // An outbox gets no copy, because that would hide the events that were inserted and deleted before it. A child that
  // appears under a surveyed parent has had changes before it could be published.
  const isCopied = !facts.isOutbox && (wantsRows || (!isNew && ledger.shapes.has(facts.parentId ?? 0)))
  return {
    ...facts,
    key: shape?.key ?? [],
    fromLsn: isCopied || replaced === undefined ? ledger.position.lsn : replaced.fromLsn,
    gaps: replaced?.gaps,
    copy: !isCopied ? undefined : replaced ? { isBegun: true } : { isBlocking: isFirst },
  }
}

function gapsNowOf(task: Task, root: FollowedTable, table: FollowedTable, finding: Finding): TableGap[] {
  const { shape, flaws, isMissing, refusal } = finding
  const gaps = shape === undefined ? [] : standingGapsOf(shape, flaws, refusal)
  if (shape !== undefined && table.isExpiring) gaps.push(expiryGapOf(task, table, shape))
  if (shape?.identity === 'f' && shape.key.length === 0 && table.key.length > 0 && !table.isOutbox && !root.recopy) {
    const otherwise = 'To follow it without one, end the compaction of its topic, and recopy it.'
    const fix = `Add a primary key to ${shape.sqlName}. ${otherwise}`
    gaps.push({ reason: `${shape.sqlName} has lost its key, so different rows may share one`, fix, isPassing: true })
  }
  if (isMissing) {
    const what = shape === undefined ? 'it was dropped' : `it is called ${shape.sqlName} now, and is still followed`
    const fix = 'Give a table that name, or correct the configuration.'
    gaps.push({ reason: `there is no table ${table.given}: ${what}`, fix, isPassing: true })
  }
  // The copy begins when the cause is gone, and brings all that is missing.
  return table.copy && !table.copy.isBegun ? gaps.map((gap) => ({ ...gap, isPassing: true })) : gaps
}

function noteNames(task: Task, ledger: Ledger, table: FollowedTable, finding: Finding): void {
  const { facts, shape, known, replaced, isNew } = finding
  if (known?.topic !== undefined && known.topic !== facts.topic && !facts.isOutbox && !facts.parentId)
    ledger.addGap(table, { reason: `the earlier records of ${facts.sqlName} are in another topic, ${known.topic}` })
  Object.assign(table, facts, { isDropped: shape === undefined || undefined })
  if (known || isNew || shape === undefined) return
  if (table.copy?.isBegun) {
    task.log(`${facts.sqlName} was replaced, so its topic is brought in line with the new table`)
    ledger.requestRecopy(table)
  } else if (!table.copy && (replaced || facts.isOutbox)) {
    const reason = `${facts.sqlName} was ${replaced ? 'recreated' : 'created'} and gets no snapshot`
    if (facts.isOutbox && shape.isPublishedFromBirth) task.log(`${reason}; it was published from the start`)
    else ledger.addGap(table, { reason: `${reason}, so rows from before it was published are missing` })
  }
}

function noteShape(ledger: Ledger, table: FollowedTable, finding: Finding): boolean {
  const { before, shape, sightings, drifts, filled } = finding
  const unjudged = table.sightings?.filter((one) => !sightings.includes(one))
  table.sightings = unjudged?.length ? unjudged : undefined
  for (const { reason, isRemoval } of drifts) {
    if (isRemoval) ledger.addRemoval(table, reason)
    else ledger.addGap(table, { reason })
  }
  // This renews the stream on version 14; see Ledger.renewalAfter.
  const hasMoved = drifts.some(({ isRemoval }) => isRemoval) || (table.isOutbox && filled.length > 0)
  if (hasMoved && table.behind === undefined && lsnOf(table.fromLsn) < lsnOf(ledger.position.lsn))
    table.fromLsn = ledger.position.lsn
  if (filled.length > 0 && table.isOutbox) noteOutboxPartition(ledger, table)
  else if (filled.length > 0)
    ledger.requestRecopy(table, { partitions: filled, sinceMs: before!.readMs - clockMarginMs })
  // Its copy can't continue, so the slot needn't keep anything for it.
  if (table.copy && (shape?.published ?? null) === null) table.behind = table.parts = undefined
  const now = shape && before ? { ...shape, formerNames: formerNamesOf(before, shape, sightings) } : shape
  const lasting = (one: Shape | undefined): unknown =>
    one && JSON.parse(JSON.stringify({ ...one, horizon: 0, readMs: 0 }))
  if (isDeepStrictEqual(lasting(before), lasting(now))) {
    if (now !== undefined) ledger.shapes.set(table.id, now)
    return false
  }
  ledger.setShape(table.id, now)
  return true
}

/** The rows that a partition brings along are no events, but version 14 may skip those that follow too. */
function noteOutboxPartition(ledger: Ledger, table: FollowedTable): void {
  ledger.addGap(table, {
    reason: `PostgreSQL 14 may have skipped the first events of a new partition of ${table.sqlName}`,
  })
}

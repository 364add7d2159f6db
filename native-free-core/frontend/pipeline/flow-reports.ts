/**
 * The newest report of each process of a flow, in memory, and what the reports of all brokers say together.
 * Runs on: main. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { isCount, isText, listOf, objectOf, oneOf, type Shape } from '#core/base/text/json-shape.js'
import { roundedSpanText } from '#core/base/text/quantities.js'
import { type FlowReport, flowReportIntervalMs, type FlowSummary } from '#core/wire/protocol/pipeline-documents.js'
import { hourMs } from '../figures/history.js'
import type { Writer } from '../figures/write-counters.js'
import { hiddenReason } from '../groups/failure-reasons.js'
import type { MayUseTopic } from '../figures/visible-queue.js'

export interface KeptReport {
  readonly name: string
  /** They identify the flow's writes. */
  readonly user: string
  readonly client: string
  readonly report: FlowReport
  readonly ageMs: number
}

export const isString: Shape = (value) => typeof value === 'string'
const isNames = listOf(isText)
export const isFlowReport = objectOf({
  instance: isText,
  state: oneOf('running', 'ended', 'failed'),
  reason: isString,
  counts: objectOf({ records: isCount, late: isCount, deadLetters: isCount }),
  inputs: isNames,
  outputs: isNames,
  inner: isNames,
  deadLetters: isString,
  steps: listOf(objectOf({ kind: isText, topics: isNames, after: listOf(isCount) })),
})

const stoppedRemedy = 'Start its program again, or delete its group if the flow is no longer needed'
const silentMs = 3 * flowReportIntervalMs
/** A failure must still be there after a long weekend. */
const keptMs = 7 * 24 * hourMs
/** A flow that fails and starts again and again must not push out the others. */
const maxGoneProcesses = 8

export class FlowReports {
  /** The oldest report comes first. */
  private readonly kept = new Map<string, Omit<KeptReport, 'ageMs'> & { readonly timeMs: number }>()

  add(name: string, { principal, clientName }: Writer, report: FlowReport, nowMs: number): void {
    const key = JSON.stringify([name, report.instance])
    const isNew = !this.kept.delete(key)
    this.kept.set(key, { name, user: principal.name, client: clientName.slice(0, 100), report, timeMs: nowMs })
    if (!isNew) return
    const gone = [...this.kept].filter(
      ([, one]) => one.name === name && (one.report.state !== 'running' || nowMs - one.timeMs > silentMs),
    )
    for (const [oldKey] of gone.slice(0, -maxGoneProcesses)) this.kept.delete(oldKey)
    if (this.kept.size > fixedLimits.flowProcesses) this.makeRoom()
  }

  /** Forgets the oldest report of the user who has the most. */
  private makeRoom(): void {
    const keys = new Map<string, string[]>()
    for (const [key, { user }] of this.kept) keys.set(user, [...(keys.get(user) ?? []), key])
    this.kept.delete([...keys.values()].sort((one, other) => other.length - one.length)[0]![0]!)
  }

  all(nowMs: number): KeptReport[] {
    for (const [key, { timeMs }] of this.kept) if (nowMs - timeMs > keptMs) this.kept.delete(key)
    return Array.from(this.kept.values(), ({ timeMs, ...rest }) => ({ ...rest, ageMs: nowMs - timeMs }))
  }
}

/** Returns the reports of each flow, newest first. A process that has changed its broker counts once. */
export function byFlow(reports: readonly KeptReport[]): Map<string, KeptReport[]> {
  const flows = new Map<string, KeptReport[]>()
  for (const kept of [...reports].sort((one, other) => one.ageMs - other.ageMs)) {
    const known = flows.get(kept.name) ?? []
    if (!known.some(({ report }) => report.instance === kept.report.instance)) flows.set(kept.name, [...known, kept])
  }
  return flows
}

/** The reason may quote any record or state that the flow reads, and name any topic that it writes. */
export function withVisibleReason(kept: KeptReport, may: MayUseTopic): KeptReport {
  const { reason, inputs, inner, outputs, deadLetters } = kept.report
  if (reason === '') return kept
  const isShown =
    [...inputs, ...inner].every((topic) => may('read', topic)) &&
    [...outputs, deadLetters].every((topic) => topic === '' || may('describe', topic))
  return isShown ? kept : { ...kept, report: { ...kept.report, reason: hiddenReason } }
}

export const isGone = ({ report, ageMs }: KeptReport): boolean => report.state !== 'running' || ageMs > silentMs

/** `reports` are those of one flow, newest first. `stall` is why its group makes no progress, or empty. */
export function flowSummaryOf(reports: readonly KeptReport[], lagMs: number, stall: string): FlowSummary {
  const running = reports.filter((one) => !isGone(one))
  const { name, report } = running[0] ?? reports[0]!
  const { inputs, outputs, inner, deadLetters, steps } = report
  const state = running.length === 0 && report.state === 'running' ? 'silent' : report.state
  const counted = running.length > 0 ? running : reports.slice(0, 1)
  const sum = (field: keyof FlowReport['counts']): number =>
    counted.reduce((total, one) => total + one.report.counts[field], 0)
  const warning = running.find((one) => one.report.reason !== '')?.report.reason ?? ''
  const [problem, reason] = {
    running: stall === '' ? ['', warning] : ['is stuck', warning || stall],
    ended: stall === '' ? ['', ''] : [`is stopped, and ${roundedSpanText(lagMs)} behind`, stoppedRemedy],
    failed: ['has failed', report.reason],
    silent: ['has no process', 'It stopped reporting. Its program was killed, has lost the broker, or hangs in a step'],
  }[state] as [string, string]
  const counts = { records: sum('records'), late: sum('late'), deadLetters: sum('deadLetters') }
  const shape = { inputs, outputs, inner, deadLetters, steps }
  return { name, state, processes: running.length, problem, reason, counts, lagMs, ...shape }
}

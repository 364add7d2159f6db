/**
 * Finds events in samples: slow disks, refused writes, a broker that takes no writes.
 * Runs on: front-end threads. Touches: nothing.
 */
import { countText } from '#core/base/text/quantities.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { HistorySample } from '#core/wire/protocol/codecs.generated.js'
import type { BrokerEvent, EventKind } from './events.js'

/** A synced write that takes longer, and much longer than usual, is an event. */
const slowCommitMs = 100
const slowFactor = 20
/** The same problem is reported again after this time. */
const silentMs = 300_000

export class ProblemDetector {
  private readonly reportedMs = new Map<string, number>()
  private problem = ''

  /**
   * `slowestCommitMs` is 0 if there was no commit. `problem` is why the broker is not ready. `reasons` are why writes
   * were refused.
   */
  find(
    sample: HistorySample,
    slowestCommitMs: number,
    problem: StreamBusError | undefined,
    reasons: ReadonlyMap<string, number> = new Map(),
  ): BrokerEvent[] {
    const found: BrokerEvent[] = []
    const { timeMs, commitP50Ms, refused } = sample
    const add = (kind: EventKind, text: string): void => {
      found.push({ timeMs, kind, text, topic: '', principal: '' })
    }
    if (
      slowestCommitMs >= slowCommitMs &&
      slowestCommitMs >= slowFactor * commitP50Ms &&
      this.isNew('commit', timeMs)
    ) {
      const most = countText(slowestCommitMs)
      add('warn', `Synced writes took up to ${most} ms (usual: ${digits(commitP50Ms)} ms)`)
    }
    if (refused > 0 && this.isNew('refused', timeMs)) {
      const [writes, were] = refused === 1 ? ['write', 'was'] : ['writes', 'were']
      add('warn', `${countText(refused)} ${writes} ${were} refused${mostOften(reasons)}`)
    }
    const name = problem?.name ?? ''
    // Starts and stops are events of their own.
    if (name === 'STARTING' || name === 'SHUTTING_DOWN') return found
    if (problem !== undefined && name !== this.problem) add('bad', `The broker ${stateOf(problem)}: ${problem.message}`)
    if (problem === undefined && this.problem !== '') add('good', 'The broker is ready again')
    this.problem = name
    return found
  }

  private isNew(problemKey: string, timeMs: number): boolean {
    if (timeMs - (this.reportedMs.get(problemKey) ?? Number.NEGATIVE_INFINITY) < silentMs) return false
    this.reportedMs.set(problemKey, timeMs)
    return true
  }
}

function stateOf({ name }: StreamBusError): string {
  return name === 'DISK_RESERVE_REACHED' ? 'takes no writes' : 'is not ready'
}

function mostOften(reasons: ReadonlyMap<string, number>): string {
  const [first, ...others] = Array.from(reasons).sort(([, one], [, other]) => other - one)
  if (first === undefined) return ''
  return `${others.length === 0 ? '' : ', most'} with ${first[0]}`
}

function digits(ms: number): string {
  return ms.toFixed(ms < 10 ? 1 : 0)
}

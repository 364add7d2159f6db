/**
 * Judges a chaos run of a queue by what its producer, its workers and its dead-letter topic have seen.
 * Runs on: the process of the chaos run. Touches: nothing.
 */
import { type AttemptEvent, failureOf, type JobValue, maxAttempts } from './attempts.js'

export interface SeenLetter {
  readonly id: string
  readonly text: string | null
  readonly reason: string
  readonly attempts: number
}

export interface Evidence {
  /** The acknowledged jobs, by id. */
  readonly added: ReadonlyMap<string, JobValue>
  readonly events: readonly AttemptEvent[]
  readonly confirmed: ReadonlyMap<string, number>
  readonly letters: readonly SeenLetter[]
  /** The workers that the run has killed, unlike those that died of poison. */
  readonly killed: ReadonlySet<string>
  readonly isOrdered: boolean
}

const lostReason = 'its worker died or hung'

/** Throws with what did not hold. Returns the run's figures. */
export function judgeQueue(evidence: Evidence): string {
  const { added, events, confirmed, letters, isOrdered } = evidence
  const starts = events.filter(({ event }) => event === 'start').sort((one, other) => one.steadyUs - other.steadyUs)
  const ended = new Set([...events.filter(({ event }) => event === 'done'), ...letters].map(({ id }) => id))
  for (const [id, value] of added) if (!ended.has(id)) throw new Error(`job ${id} is lost: ${JSON.stringify(value)}`)
  checkStarts(evidence, starts)
  if (isOrdered) checkOrder(starts)
  const unlucky = letters.filter((letter) => isUnlucky(evidence, starts, letter))
  if (confirmed.size === 0) throw new Error('no acceptance was confirmed, so the run proves too little')
  const poisonCount = letters.filter(({ text }) => text?.includes('poison')).length
  return (
    `${added.size} jobs, ${starts.length} attempts, ${confirmed.size} confirmed acceptances, ${letters.length} ` +
    `letters (${poisonCount} of poison, ${unlucky.length} whose last attempt a kill ended)`
  )
}

function checkStarts({ added, confirmed }: Evidence, starts: readonly AttemptEvent[]): void {
  const seen = new Set<string>()
  for (const { id, attempt, value, wallMs } of starts) {
    if ((added.get(id) ?? value).number !== value.number) throw new Error(`two jobs have the id ${id}`)
    if (seen.has(`${id} ${attempt}`)) throw new Error(`attempt ${attempt} of job ${id} ran twice`)
    seen.add(`${id} ${attempt}`)
    if (attempt > (confirmed.get(id) ?? attempt)) throw new Error(`job ${id} ran again after a confirmed acceptance`)
    if (attempt > maxAttempts + 1) throw new Error(`job ${id} has had ${attempt} attempts`)
    if (wallMs < (value.dueMs ?? 0)) throw new Error(`job ${id} started ${value.dueMs! - wallMs} ms early`)
  }
}

/** No job starts once the next of its key has. A delayed job joins its line whenever it is due. */
function checkOrder(starts: readonly AttemptEvent[]): void {
  const offsetOf = (id: string): number => Number(id.split(':')[1])
  const lines = new Map<string, { lastId: string; highestOffset: number; readonly begun: Set<string> }>()
  for (const { id, value } of starts) {
    if (value.key === undefined) continue
    const line = lines.get(value.key) ?? { lastId: id, highestOffset: -1, begun: new Set<string>() }
    lines.set(value.key, line)
    const isLate = value.dueMs === undefined && offsetOf(id) < line.highestOffset
    if (isLate || (id !== line.lastId && line.begun.has(id))) {
      throw new Error(`job ${id} of key ${value.key} started after job ${line.lastId}`)
    }
    if (value.dueMs === undefined) line.highestOffset = offsetOf(id)
    line.lastId = id
    line.begun.add(id)
  }
}

/** Returns true for a sound job whose last attempt was ended by one of the run's kills. Throws for a wrong letter. */
function isUnlucky({ added, killed }: Evidence, starts: readonly AttemptEvent[], letter: SeenLetter): boolean {
  const { id, text, reason, attempts } = letter
  const own = starts.filter((start) => start.id === id)
  const value = added.get(id) ?? own[0]?.value
  const wrong = new Error(`the letter of ${JSON.stringify(value)} is ${JSON.stringify(letter)}`)
  if (value === undefined || text !== JSON.stringify(value)) throw wrong
  if (attempts < maxAttempts && value.kind !== 'invalid') throw wrong
  const expected = value.kind === 'poison' ? lostReason : failureOf(value, attempts)
  if (reason.replace(/^Error: /, '') === expected) return false
  const last = own.find(({ attempt }) => attempt === attempts)
  if (reason !== lostReason || (last !== undefined && !killed.has(last.worker))) throw wrong
  return true
}

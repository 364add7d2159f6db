/**
 * The jobs of the chaos run, and what workers write down about each attempt.
 * Runs on: the process of the run, and its workers.
 */

export const queueName = 'jobs'
export const maxAttempts = 3

export interface JobValue {
  readonly number: number
  /** `flaky` fails its first attempt, `failing` all, and `invalid` is rejected. `poison` kills its worker. */
  readonly kind: 'good' | 'flaky' | 'failing' | 'invalid' | 'poison'
  readonly key?: string
  readonly dueMs?: number
}

export interface AttemptEvent {
  readonly event: 'start' | 'done'
  readonly worker: string
  readonly id: string
  readonly attempt: number
  readonly value: JobValue
  readonly wallMs: number
  /** By the clock that all processes of a machine share, and that never jumps. */
  readonly steadyUs: number
}

export function eventOf(facts: Omit<AttemptEvent, 'wallMs' | 'steadyUs'>): AttemptEvent {
  return { ...facts, wallMs: Date.now(), steadyUs: Number(process.hrtime.bigint() / 1000n) }
}

/** Returns undefined if the attempt succeeds. */
export function failureOf({ kind, number }: JobValue, attempt: number): string | undefined {
  return kind === 'good' || (kind === 'flaky' && attempt > 1) ? undefined : `job ${number} is ${kind}`
}

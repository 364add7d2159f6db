/**
 * One conformance run: waits for a client, plays the checks one after another, and returns the verdicts.
 * Runs on: main. Touches: a port.
 */
import { type Check, checks } from './checks.js'
import { clientRules, type RuleName } from './client-rules.js'
import { ScriptedBroker } from './scripted-broker.js'
import { Stage, Unexpected } from './stage.js'

export interface Verdict {
  readonly id: string
  readonly about: string
  readonly status: 'passed' | 'failed' | 'not run'
  readonly expected?: string
  readonly came?: string
  /** Where it is documented. */
  readonly see?: string
}

export interface ConformanceReport {
  readonly isPassed: boolean
  /** The name that the client sent in Hello. */
  readonly clientName: string
  readonly checks: readonly Verdict[]
}

export interface ConformanceOptions {
  readonly port: number
  /** How long the client may take for the results of a check. */
  readonly timeoutMs?: number
  /** How long to wait for its first connection. */
  readonly firstWaitMs?: number
  readonly idleTimeoutMs?: number
  /**
   * Run only the checks with these ids, plus the first, which confirms that the client works, and the last, which stops
   * it.
   */
  readonly only?: readonly string[]
  onListening?(port: number): void
  onVerdict?(verdict: Verdict): void
}

const correctResults = 'one result for each task, with its key, value and headers, in order'

/** Rejects if the port can't be used. */
export async function runConformance(options: ConformanceOptions): Promise<ConformanceReport> {
  const { port, timeoutMs = 20_000, firstWaitMs = 60_000, idleTimeoutMs = 2000, only, onVerdict } = options
  const broker = await ScriptedBroker.start({ port, idleTimeoutMs })
  const stage = new Stage(broker, { timeoutMs, idleTimeoutMs })
  const always = [checks[0]!.id, checks.at(-1)!.id]
  const chosen = checks.filter(({ id }) => only === undefined || always.includes(id) || only.includes(id))
  const verdicts: Verdict[] = []
  const add = (verdict: Verdict): void => {
    verdicts.push(verdict)
    onVerdict?.(verdict)
  }
  try {
    for (const check of chosen) check.prepare?.(stage)
    options.onListening?.(broker.port)
    let isThere = await stage.until(() => broker.hasClient, firstWaitMs)
    for (const check of chosen) {
      // A client that has exited doesn't come back, so the remaining checks need not wait for it.
      isThere &&= await stage.until(() => broker.hasClient)
      add(isThere ? await play(check, stage) : { id: check.id, about: check.about, status: 'not run' })
    }
    for (const rule of Object.keys(clientRules) as RuleName[]) add(ruleVerdict(rule, broker))
  } finally {
    await broker.stop()
  }
  const isPassed = verdicts.every(({ status }) => status === 'passed')
  return { isPassed, clientName: broker.clientName, checks: verdicts }
}

async function play(check: Check, stage: Stage): Promise<Verdict> {
  const { id, about, page, expected } = check
  try {
    await check.play(stage)
    if (check === checks.at(-1)) await stage.settle()
    else await stage.end()
    stage.clear(true)
    return { id, about, status: 'passed' }
  } catch (error) {
    if (!(error instanceof Unexpected)) throw error
    await stage.recover()
    const wanted = expected === undefined ? correctResults : `${correctResults}; ${expected}`
    return { id, about, status: 'failed', expected: wanted, came: error.message, see: seeAlso(page) }
  }
}

function ruleVerdict(id: RuleName, { breaks, connectTimesMs }: ScriptedBroker): Verdict {
  const { about, expected, page } = clientRules[id]
  const came = breaks.get(id)
  if (came !== undefined) return { id, about, status: 'failed', expected, came, see: seeAlso(page) }
  return { id, about, status: connectTimesMs.length === 0 ? 'not run' : 'passed' }
}

function seeAlso(section: string): string {
  return `docs/reference/writing-a-client.md#${section}`
}

/**
 * Checks the options of `queue.work`, and turns them into the queue's settings.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ConfigEntry } from '#core/wire/protocol/codecs.generated.js'
import type { OptionNames } from '../check-options.js'
import type { Connection } from '../connection.js'
import type { WorkOptions } from '../queue-types.js'

export interface WorkPlan extends Pick<WorkOptions, 'onError'> {
  readonly concurrency: number
  readonly timeoutMs: number
  readonly settings: readonly ConfigEntry[]
}

const optionNames: OptionNames<WorkOptions> = {
  concurrency: 1,
  orderBy: 1,
  retry: 1,
  deadLetters: 1,
  timeoutMs: 1,
  onError: 1,
  signal: 1,
  endOnSignal: 1,
}

export function usage(name: string, value: unknown, expected: string): StreamBusError {
  const shown =
    typeof value === 'string'
      ? JSON.stringify(value.slice(0, 100))
      : String(value).replace('[object Object]', 'an object')
  return new StreamBusError('USAGE', `${name} is ${shown}; expected ${expected}`, { remedy: `Correct ${name}.` })
}

export function checkWhole(name: string, value: number, max: number): number {
  if (Number.isInteger(value) && value >= 1 && value <= max) return value
  throw usage(name, value, `a whole number from 1 to ${max}`)
}

/** Throws USAGE. */
export function workPlanOf(connection: Connection, options: WorkOptions): WorkPlan {
  connection.checkOptions('work()', options, optionNames)
  const { concurrency = 1, timeoutMs = 300_000, orderBy, retry = {}, deadLetters, onError } = options
  if (retry !== false) connection.checkOptions('retry', retry, { attempts: 1, backoff: 1 })
  const { attempts, backoff } = retry === false ? { attempts: 1, backoff: undefined } : retry
  if (orderBy !== undefined && orderBy !== 'key' && orderBy !== 'none') throw usage('orderBy', orderBy, 'key or none')
  const { signal, endOnSignal = true } = options
  if (onError !== undefined && typeof onError !== 'function') throw usage('onError', onError, 'a function')
  if (typeof endOnSignal !== 'boolean') throw usage('endOnSignal', endOnSignal, 'true or false')
  if (signal !== undefined && typeof signal?.aborted !== 'boolean') throw usage('signal', signal, 'an AbortSignal')
  if (attempts !== undefined) checkWhole('retry.attempts', attempts, 1000)
  if (backoff !== undefined && (typeof backoff !== 'string' || backoff === '')) {
    throw usage('retry.backoff', backoff, "text such as '5s' or '1s..1m'")
  }
  if (deadLetters !== undefined && deadLetters !== false && (typeof deadLetters !== 'string' || deadLetters === '')) {
    throw usage('deadLetters', deadLetters, "a topic's name, or false")
  }
  const wanted = {
    'queue.order': orderBy,
    'share.delivery.count.limit': attempts,
    'queue.backoff': backoff,
    'errors.deadletterqueue.topic.name': deadLetters === false ? '' : deadLetters,
    'errors.deadletterqueue.copy.record.enable': deadLetters ? true : undefined,
  }
  return {
    concurrency: checkWhole('concurrency', concurrency, 4000),
    timeoutMs: checkWhole('timeoutMs', timeoutMs, 2 ** 31 - 1),
    settings: Object.entries(wanted).flatMap(([name, value]) =>
      value === undefined ? [] : { name, value: String(value) },
    ),
    onError,
  }
}

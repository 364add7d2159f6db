/**
 * Handles the broker's notice that a quota slows this client down. Browsers leave it out, which keeps pages small.
 * Runs on: main thread of clients. Touches: the deadlines of the producers' batches, the console.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import { Api, readThrottledPush } from '#core/wire/protocol/codecs.generated.js'
import { type Client, connectOn, type ConnectOptions } from '../client.js'
import { handlesOfClient } from './node-handles.js'
import { nodePlatform } from './node-platform.js'

/** The broker repeats its notice every second, so a longer gap wasn't spent waiting for the quota. */
const maxGapMs = 3000
const warnedQuotas = new Set<string>()

export async function connectWithThrottling(given: ConnectOptions | undefined): Promise<Client> {
  const onThrottle = given?.onThrottle ?? warnOnce
  let producers: Client['producers'] = new Set()
  let noticedMs = Number.NEGATIVE_INFINITY
  const pushed = (api: number, body: ByteReader): void => {
    if (api !== Api.Throttled) return
    const { quota, message } = readThrottledPush(body)
    // An error from the program's callback must not end the connection.
    queueMicrotask(() => onThrottle(message, quota))
    if (quota === 'consumer_byte_rate') return
    const gapMs = Date.now() - noticedMs
    noticedMs = Date.now()
    if (gapMs <= maxGapMs) extendDeadlines(producers, gapMs)
  }
  const client = await connectOn({ ...nodePlatform, ...handlesOfClient(), pushed }, given)
  producers = client.producers
  return client
}

function warnOnce(message: string, quota: string): void {
  if (!warnedQuotas.has(quota)) console.warn(`streambus: ${message}. The broker slows it down.`)
  warnedQuotas.add(quota)
}

/** A low quota needs longer than the default timeout for a full buffer. A timeout that the program chose stays. */
function extendDeadlines(producers: Client['producers'], byMs: number): void {
  for (const { options, sender } of producers) {
    if (options.deliveryTimeoutMs !== undefined) continue
    for (const { producer } of sender.slots) for (const batch of producer.unfinished) batch.deadlineMs += byMs
  }
}

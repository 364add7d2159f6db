/**
 * Handles the broker's notice that a quota slows this client down. Browsers leave it out, which keeps pages small.
 * Runs on: main thread of clients. Touches: the deadlines of the producers' batches, the client's sockets, the console.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import { mayBeStored } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api, readThrottledPush } from '#core/wire/protocol/codecs.generated.js'
import { type Client, connectOn, type ConnectOptions } from '../client.js'
import { nodePlatform } from './node-platform.js'
import { NodeSocket } from './node-socket.js'
import type { Platform } from './platform.js'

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
  const client = await connectOn({ ...nodePlatform, ...trackedSockets(), pushed }, given)
  producers = client.producers
  return client
}

/** A broker may have stopped reading a socket. Closing it then would lose the batches in its buffers. */
function trackedSockets(): Pick<Platform, 'openSocket' | 'closeWhenRead'> {
  let sockets: NodeSocket[] = []
  return {
    openSocket(request, listener) {
      const socket = new NodeSocket(request, listener)
      sockets = [...sockets.filter(({ isClosed }) => !isClosed), socket]
      return socket
    },
    async closeWhenRead(connection, timeoutMs) {
      const closing = Promise.all(sockets.map((socket) => socket.closeWhenRead(timeoutMs)))
      connection.close()
      if (!(await closing).includes(false)) return
      const error = new StreamBusError('REQUEST_TIMED_OUT', "the broker didn't read all records with acks 0 in time", {
        remedy: 'Some may be lost. Give close() a larger timeoutMs, or use acknowledgements.',
      })
      throw mayBeStored(error)
    },
  }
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

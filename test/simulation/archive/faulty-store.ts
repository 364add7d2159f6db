/**
 * A store in memory that fails requests, loses answers, applies requests late, drops what it has acknowledged, and
 * leaves names out of listings.
 * Runs on: the process that simulates.
 */
import type { ByteRange, ObjectStore } from '#core/archive/object-store.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { VirtualTime } from './virtual-time.js'

export class FaultyStore {
  readonly url: string
  readonly objects = new Map<string, Buffer>()
  /** The keys that were stored, with the number of owners that the store had had by then. */
  readonly everStored = new Map<string, number>()
  isDown = false
  /** The share of requests that go wrong while there are faults. */
  faultRate = 0
  onDelete: () => void = () => undefined
  private readonly owners = new Set<string>()
  private readonly time: VirtualTime

  constructor(time: VirtualTime, url: string) {
    this.time = time
    this.url = url
  }

  /** The store as a broker sees it. `travel` never resolves once that broker has crashed. */
  client(travel: (request: string) => Promise<void>): ObjectStore {
    const { time, objects, everStored, owners } = this
    const write = async (request: string, act: () => void) => {
      await travel(request)
      if (this.isDown) throw this.error()
      const fault = time.isFaulty(this.faultRate) ? time.random.pick(['fails', 'unanswered', 'late', 'lies']) : ''
      if (fault === 'late') time.after(time.random.between(10, 6000), act)
      if (fault === '' || fault === 'unanswered') act()
      await travel('answer')
      if (fault !== '' && fault !== 'lies') throw this.error()
    }
    const read = async <Result>(request: string, act: () => Result) => {
      await travel(request)
      if (this.isDown || time.isFaulty(this.faultRate / 2)) throw this.error()
      return act()
    }
    return {
      url: this.url,
      put(key, parts) {
        const bytes = Buffer.concat(parts)
        return write(`PUT ${key}`, () => {
          if (key === 'owner') owners.add(bytes.toString('hex'))
          if (!everStored.has(key)) everStored.set(key, owners.size)
          objects.set(key, bytes)
        })
      },
      get: (key, range) => read(`GET ${key}`, () => this.bytesOf(key, range)),
      delete: (key) => write(`DELETE ${key}`, () => this.delete(key)),
      async *list(prefix) {
        yield* await read(`LIST ${prefix}`, () =>
          [...objects.keys()].filter((key) => key.startsWith(prefix) && !time.isFaulty(0.1)),
        )
      },
    }
  }

  /** The store as the judge sees it: at once, and without faults. It adds the keys that are read to `keys`. */
  direct(keys = new Set<string>()): ObjectStore {
    const get = async (key: string, range?: ByteRange) => {
      keys.add(key)
      return this.bytesOf(key, range)
    }
    return { url: this.url, get } as ObjectStore
  }

  private delete(key: string): void {
    if (!this.objects.delete(key) || key.startsWith('staged/')) return
    this.time.count('swept objects')
    this.onDelete()
  }

  private bytesOf(key: string, range?: ByteRange): Uint8Array | undefined {
    const bytes = this.objects.get(key)
    return bytes && Buffer.from(range ? bytes.subarray(range.position, range.position + range.sizeBytes) : bytes)
  }

  private error(): StreamBusError {
    return new StreamBusError('ARCHIVE_UNAVAILABLE', `${this.url} has failed`)
  }
}

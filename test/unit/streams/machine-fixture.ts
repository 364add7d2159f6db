/**
 * A stream machine on a log in memory, behind the real loader and fork steps. The test owns the clock.
 * Runs on: the test process.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { ForkSteps } from '#core/frontend/streams/fork-steps.js'
import { lookUpStream } from '#core/frontend/streams/look-up-stream.js'
import { pack, unpack } from '#core/coordinators/streams/packing.js'
import { StreamExpirySweep } from '#core/frontend/streams/stream-expiry-sweep.js'
import { StreamCache } from '#core/coordinators/streams/stream-cache.js'
import type * as commands from '#core/coordinators/streams/stream-commands.js'
import { StreamLoader } from '#core/frontend/streams/stream-loader.js'
import { StreamMachine } from '#core/coordinators/streams/stream-machine.js'
import { replyLayout, requestLayout } from '#core/coordinators/streams/stream-messages.js'
import type { StreamState } from '#core/coordinators/streams/stream-state.js'
import { AgreedLogs } from '../../simulation/streams/agreed-logs.js'

export const plain = { contentType: 'text/plain', messages: [], closes: false }

export class MachineFixture {
  readonly partitionId = 0
  readonly logStartOffset = 0
  readonly config = { maxMessageBytes: 1 << 20, maxStreamsPerPrincipal: 100_000 }
  readonly cache: StreamCache
  readonly index = new AgreedLogs(async () => this.onLookUp())
  readonly loader = new StreamLoader({
    send: async (_partitionId, request) => pack(replyLayout, this.machine.step(unpack(requestLayout, request))).slice(),
    lookUp: (partitionId, key, endOffset) => lookUpStream(this.index, partitionId, key, endOffset),
  })
  readonly steps = new ForkSteps(async (key, command) => {
    await this.onCommand(command)
    return this.loader.ask(0, key, pack(requestLayout, { key, command }).slice())
  })
  machine: StreamMachine
  nowMs = 1_000_000
  mayExpire = true
  /** Nothing at or above it is agreed. */
  agreesBelow = Number.POSITIVE_INFINITY
  writtenBytes = 0
  onLookUp = (): Promise<void> | void => undefined
  onCommand = (_command: commands.KeyCommand): unknown => undefined
  private lastId = 0

  constructor(cacheBytes = 1 << 24) {
    this.cache = new StreamCache(cacheBytes)
    this.machine = new StreamMachine(this, this)
  }

  get logEndOffset(): number {
    return this.index.endOf(0)
  }

  get highWatermark(): number {
    return Math.min(this.agreesBelow, this.logEndOffset)
  }

  get trustedMs(): number {
    return this.nowMs
  }

  newId(): number {
    return ++this.lastId
  }

  append(batch: Uint8Array): void {
    this.index.add(0, new RecordBatchView(batch))
    this.writtenBytes += batch.length
  }

  changeLeader(): void {
    this.machine.close()
    this.machine = new StreamMachine(this, this)
  }

  /** The kind of the outcome, or the name of the error. */
  ask(key: string, command: commands.StreamCommand, owner = 0): Promise<string> {
    return this.steps.run(key, command, owner).then(
      ({ kind }) => kind,
      ({ name }: Error) => name,
    )
  }

  create(key: string, more: Partial<commands.CreateStream> = {}, owner = 0): Promise<string> {
    return this.ask(key, { kind: 'create', ...plain, ...more }, owner)
  }

  write(key: string, more: Partial<commands.AppendToStream> = {}): Promise<string> {
    return this.ask(key, { kind: 'append', ...plain, messages: [encodeUtf8('ab')], ...more })
  }

  head(key: string): Promise<string> {
    return this.ask(key, { kind: 'head', touches: false })
  }

  delete(key: string): Promise<string> {
    return this.ask(key, { kind: 'delete' })
  }

  async stateOf(key: string): Promise<StreamState> {
    const outcome = await this.steps.run(key, { kind: 'head', touches: false }, 0)
    if ('state' in outcome) return outcome.state
    throw new Error(`${key} is missing`)
  }

  async fork(source: string, key: string, more: Partial<commands.CreateStream> = {}): Promise<string> {
    const { firstOffset, position } = await this.stateOf(source)
    return this.create(key, { fork: { key: source, firstOffset, position }, ...more })
  }

  sweep(): Promise<void> {
    const { loader, steps, index } = this
    const rest = { fetch: (offset: number) => index.fetch(0, offset), timeMs: () => this.nowMs, rest: async () => {} }
    return new StreamExpirySweep({ partitionId: 0, loader, steps, index, ...rest }).run()
  }
}

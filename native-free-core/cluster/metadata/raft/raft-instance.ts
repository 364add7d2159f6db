/**
 * One Go runtime in WebAssembly, which hosts any number of raft nodes. The caller supplies the clock, randomness and
 * the module's bytes.
 * Runs on: the metadata worker, shards with sets. Touches: the module's memory.
 *
 * A Go panic during a call poisons only that node. Any other fatal Go error (out of memory, deadlock, a panic on
 * another goroutine) ends the instance: `ended` reports it, and every later call is refused.
 */
// Programs outside the core reach this file only by import, and wouldn't otherwise find the declarations.
// oxlint-disable-next-line typescript/triple-slash-reference
/// <reference path="../../../webassembly.d.ts" />
import { RaftWriter } from './raft-codec.js'
import { RaftNode } from './raft-node.js'
import type { RaftConfig } from './raft-types.js'
import { type FillRandom, wasiCalls, type WasiHost } from './wasi.js'

/** The codes of go/main.go. */
export const RaftErrorCode = { other: -1, dropped: -2, panic: -3, compacted: -4, peer: -5 } as const

export class RaftError extends Error {
  override readonly name: string = 'RaftError'
  readonly code: number

  constructor(code: number, text: string) {
    super(text)
    this.code = code
  }
}

export interface RaftHost extends WasiHost {
  /** The only source of randomness for election timeouts. If it is seeded, the same inputs give the same trace. */
  readonly fillElectionRandom: FillRandom
  /** `level` as in RaftConfig.logLevel. */
  readonly log: (nodeId: number, level: number, text: string) => void
}

type GoFunction = (...args: number[]) => number

interface GoExports {
  readonly memory: { readonly buffer: ArrayBuffer }
  readonly _initialize: () => void
  readonly [name: `raft_${string}`]: GoFunction
}

const decoder = new TextDecoder()
const firstInputBytes = 1 << 16
const slabBytes = 1 << 13

export class RaftInstance {
  private readonly exports: GoExports
  private bytes: Uint8Array
  private view: DataView
  /** Small outputs share a buffer, because each new one costs a call of the system's allocator. */
  private slab = new Uint8Array(slabBytes)
  private slabAt = 0
  private controlAt = 0
  private inputAt = 0
  private inputBytes = 0
  private deadBy: Error | undefined

  constructor(module: WebAssembly.Module, host: RaftHost) {
    const holder: { exports?: GoExports } = {}
    const memory = (): ArrayBuffer => holder.exports!.memory.buffer
    const text = (at: number, lengthBytes: number): string =>
      decoder.decode(new Uint8Array(memory(), at, lengthBytes).slice())
    const instance = new WebAssembly.Instance(module, {
      wasi_snapshot_preview1: wasiCalls(memory, host),
      raft_host: {
        log: (node: number, level: number, at: number, lengthBytes: number) =>
          host.log(node, level, text(at, lengthBytes)),
        random: (at: number, lengthBytes: number) => host.fillElectionRandom(new Uint8Array(memory(), at, lengthBytes)),
      },
    })
    this.exports = instance.exports as unknown as GoExports
    holder.exports = this.exports
    this.bytes = new Uint8Array(memory())
    this.view = new DataView(memory())
    this.exports._initialize()
    this.controlAt = this.exports.raft_ctl!()
    this.reserve(firstInputBytes)
  }

  /** The error that ended the instance, or undefined while it is alive. */
  get ended(): Error | undefined {
    return this.deadBy
  }

  /** Throws RaftError with code `panic` for a configuration that raft refuses. */
  createNode(config: RaftConfig): RaftNode {
    const handle = this.call('raft_create', this.put(new RaftWriter().config(config).done()))
    return new RaftNode(this, handle, config.id)
  }

  /** Throws RaftError for a negative result; anything else that is thrown ends the instance. */
  call(name: `raft_${string}`, ...args: number[]): number {
    if (this.deadBy !== undefined) throw this.deadBy
    let result: number
    try {
      result = this.exports[name]!(...args)
    } catch (error) {
      this.deadBy = error instanceof Error ? error : new Error(String(error))
      throw error
    }
    if (result < 0) throw new RaftError(result, decoder.decode(this.output()))
    return result
  }

  /** Returns a copy of the last call's output. */
  output(): Uint8Array<ArrayBuffer> {
    this.refresh()
    const at = this.view.getUint32(this.controlAt + 8, true)
    const output = this.bytes.subarray(at, at + this.view.getUint32(this.controlAt + 12, true))
    if (output.length > slabBytes / 4) return output.slice()
    if (this.slabAt + output.length > slabBytes) [this.slab, this.slabAt] = [new Uint8Array(slabBytes), 0]
    this.slab.set(output, this.slabAt)
    return this.slab.subarray(this.slabAt, (this.slabAt += output.length))
  }

  /** Copies `data` into the input buffer and returns its length, to pass to the call. */
  put(data: Uint8Array): number {
    this.reserve(data.length)
    this.bytes.set(data, this.inputAt)
    return data.length
  }

  /** Copies several items into the input buffer, each prefixed with its length as a u32. */
  putMany(items: readonly Uint8Array[]): number {
    let total = 0
    for (const item of items) total += 4 + item.length
    this.reserve(total)
    let at = this.inputAt
    for (const item of items) {
      this.view.setUint32(at, item.length, true)
      this.bytes.set(item, at + 4)
      at += 4 + item.length
    }
    return total
  }

  /** Collects garbage now. */
  collect(): void {
    this.call('raft_gc')
  }

  /** The size of the module's memory, which never shrinks. */
  get memoryBytes(): number {
    return this.exports.memory.buffer.byteLength
  }

  private reserve(lengthBytes: number): void {
    if (lengthBytes > this.inputBytes) {
      this.call('raft_reserve', lengthBytes)
      this.refresh()
      this.inputAt = this.view.getUint32(this.controlAt, true)
      this.inputBytes = this.view.getUint32(this.controlAt + 4, true)
    }
    this.refresh()
  }

  /** Growing memory detaches the views, which makes them empty. */
  private refresh(): void {
    if (this.bytes.length > 0) return
    const { buffer } = this.exports.memory
    this.bytes = new Uint8Array(buffer)
    this.view = new DataView(buffer)
  }
}

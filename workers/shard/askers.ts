/**
 * Who sends requests to coordinators. Each request says it in full; one connection says the same each time, so it is
 * decoded once.
 * Runs on: shard worker. Touches: nothing.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'

export interface Asker {
  readonly principal: string
  readonly address: string
  /** See MachineRequest. */
  readonly readable: readonly string[]
}

interface KnownAsker extends Asker {
  readonly encoded: Uint8Array
}

const mostKnown = 10_000

export class Askers {
  /** By owner. */
  private readonly known = new Map<number, KnownAsker>()

  /** What bytes[start, end) say: the principal's name, the address, and prefixes in lines, one behind the other. */
  read(owner: number, bytes: Uint8Array, start: number, address: number, readable: number, end: number): Asker {
    const known = this.known.get(owner)
    if (known !== undefined && isSame(known.encoded, bytes, start, end)) return known
    const prefixes = decodeUtf8(bytes, readable, end)
    const asker = {
      principal: decodeUtf8(bytes, start, address),
      address: decodeUtf8(bytes, address, readable),
      readable: prefixes === '' ? [] : prefixes.split('\n'),
      encoded: bytes.slice(start, end),
    }
    if (this.known.size >= mostKnown) this.known.clear()
    this.known.set(owner, asker)
    return asker
  }
}

function isSame(one: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (one.length !== end - start) return false
  for (let index = 0; index < one.length; index++) if (one[index] !== bytes[start + index]) return false
  return true
}

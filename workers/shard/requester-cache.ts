/**
 * Decodes who sent a request to a coordinator. Each request names its sender in full, but a connection always names the
 * same one, so it is decoded once.
 * Runs on: shard worker. Touches: nothing.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { Grant } from '#core/coordinators/common/grant.js'

export interface Requester {
  readonly principal: string
  readonly address: string
  /** See MachineRequest. */
  readonly readable: Grant
}

interface CachedRequester extends Requester {
  readonly encoded: Uint8Array
}

const maxKnown = 10_000

export class RequesterCache {
  /** By owner. */
  private readonly known = new Map<number, CachedRequester>()

  /** Decodes bytes[start, end): the principal's name, the address and the grant, in that order. */
  read(owner: number, bytes: Uint8Array, start: number, address: number, readable: number, end: number): Requester {
    const known = this.known.get(owner)
    if (known !== undefined && isSame(known.encoded, bytes, start, end)) return known
    const lines = decodeUtf8(bytes, readable, end)
    const requester = {
      principal: decodeUtf8(bytes, start, address),
      address: decodeUtf8(bytes, address, readable),
      readable: lines === '' ? Grant.none : Grant.fromStrings(lines.split('\n')),
      encoded: bytes.slice(start, end),
    }
    if (this.known.size >= maxKnown) this.known.clear()
    this.known.set(owner, requester)
    return requester
  }
}

function isSame(one: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (one.length !== end - start) return false
  for (let index = 0; index < one.length; index++) if (one[index] !== bytes[start + index]) return false
  return true
}

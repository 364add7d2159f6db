/**
 * The data of a raft entry: who proposed it, then the command.
 * Runs on: the metadata worker, the simulator, `log dump`. Touches: the bytes it is given. Little-endian.
 *
 *  0          4            8                16               24
 *  +----------+------------+----------------+----------------+- - - - - - - - -+
 *  | format   | broker id  | run id         | sequence: u64  | command, JSON   |
 *  | u32 = 1  | u32        | 8 bytes        |                |                 |
 *  +----------+------------+----------------+----------------+- - - - - - - - -+
 *
 * Format 2, in clusters, has the proposer's term as a u64 before the command.
 */
import { readUint64LE, writeUint64LE } from '#core/base/bytes/int64.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { runIds } from '#core/storage/journal/commit-format.js'

export interface Envelope {
  readonly brokerId: number
  readonly runId: string
  readonly sequence: number
  /** The only term in which the entry is valid, or undefined if it is valid in any. */
  readonly term?: number | undefined
}

const envelopeFormat = 1
const formatWithTerm = 2
const envelopeBytes = 24

/**
 * Whether the entry reached the leader of a later term. Its proposer proposes it again, so no node applies this copy.
 */
export function isVoid({ term }: Envelope, entryTerm: number): boolean {
  return term !== undefined && term !== entryTerm
}

export function writeEnvelope({ brokerId, runId, sequence, term }: Envelope, command: Uint8Array): Uint8Array {
  const commandAt = envelopeBytes + (term === undefined ? 0 : 8)
  const data = new Uint8Array(commandAt + command.length)
  const view = new DataView(data.buffer)
  view.setUint32(0, term === undefined ? envelopeFormat : formatWithTerm, true)
  view.setUint32(4, brokerId, true)
  runIds.write(view, 8, runId)
  writeUint64LE(view, 16, sequence)
  if (term !== undefined) writeUint64LE(view, envelopeBytes, term)
  data.set(command, commandAt)
  return data
}

/** `command` is a view. Throws UNSUPPORTED_VERSION for a format of a newer release. */
export function readEnvelope(data: Uint8Array): Envelope & { readonly command: Uint8Array } {
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength)
  const format = view.getUint32(0, true)
  const hasTerm = format === formatWithTerm
  if (format !== envelopeFormat && !hasTerm) {
    throw new StreamBusError('UNSUPPORTED_VERSION', `a metadata entry has format ${format}; expected 1 or 2`)
  }
  return {
    brokerId: view.getUint32(4, true),
    runId: runIds.read(view, 8),
    sequence: readUint64LE(view, 16),
    ...(hasTerm ? { term: readUint64LE(view, envelopeBytes) } : {}),
    command: data.subarray(envelopeBytes + (hasTerm ? 8 : 0)),
  }
}

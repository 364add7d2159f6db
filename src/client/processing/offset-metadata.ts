/**
 * The metadata that is committed with an offset: which records beyond it are finished, and why a partition has stopped.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 *
 * In `{"ahead":"BQ=="}`, bit n means that the record at position + n + 1 is finished, so the next member skips it.
 * `{"stopped":"why"}` means that the record at the position has failed permanently.
 */

/** Metadata is limited to 4 KiB, and base64 takes four characters for three bytes. */
const maxAheadBytes = 2048
const maxReasonLength = 300

export function metadataOf(position: number, ahead: ReadonlySet<number>, stopReason: string | undefined): string {
  const facts: { ahead?: string; stopped?: string } = {}
  if (ahead.size > 0) facts.ahead = bitsOf(position, ahead)
  if (stopReason !== undefined) facts.stopped = stopReason.slice(0, maxReasonLength)
  return facts.ahead === undefined && facts.stopped === undefined ? '' : JSON.stringify(facts)
}

function bitsOf(position: number, ahead: ReadonlySet<number>): string {
  const bytes = new Uint8Array(maxAheadBytes)
  let length = 0
  for (const offset of ahead) {
    const bit = offset - position - 1
    const index = Math.floor(bit / 8)
    // Records that don't fit are redelivered after a crash.
    if (bit < 0 || index >= maxAheadBytes) continue
    bytes[index] = bytes[index]! | (1 << (bit % 8))
    length = Math.max(length, index + 1)
  }
  return btoa(String.fromCharCode(...bytes.subarray(0, length)))
}

/** Returns the finished offsets beyond `position`. Metadata from other programs is ignored. */
export function finishedAhead(position: number, metadata: string): Set<number> {
  const offsets = new Set<number>()
  try {
    const { ahead } = JSON.parse(metadata) as { ahead?: unknown }
    const bits = atob(typeof ahead === 'string' ? ahead : '')
    for (let bit = 0; bit < bits.length * 8; bit++) {
      if ((bits.charCodeAt(bit >> 3) >> (bit % 8)) & 1) offsets.add(position + 1 + bit)
    }
  } catch {
    // Another program wrote this metadata.
  }
  return offsets
}

/** Returns undefined if the partition has not stopped. */
export function stopReasonOf(metadata: string): string | undefined {
  try {
    const { stopped } = JSON.parse(metadata) as { stopped?: unknown }
    return typeof stopped === 'string' ? stopped : undefined
  } catch {
    return undefined
  }
}

/**
 * Writes a Kafka protocol frame in parts, so that large fields go to the socket without being copied.
 * Runs on: Kafka worker, the command line. Touches: its own buffer.
 */
import { KafkaWriter } from './kafka-wire.js'

/** Fields with at least this size are not copied. */
export const uncopiedBytes = 8192

/** No message has such a field inside a tag, whose length would have to include it. */
export class PartsWriter extends KafkaWriter {
  private uncopied: { readonly at: number; readonly bytes: Uint8Array }[] = []

  override bytes(value: Uint8Array | null, flexible: boolean): void {
    if (value === null || value.length < uncopiedBytes) return super.bytes(value, flexible)
    this.length(value, flexible)
    this.uncopied.push({ at: this.at, bytes: value })
  }

  /** Reserves space for the length. */
  begin(): void {
    this.at = 4
    this.uncopied = []
  }

  /** `roomFor` returns the memory that takes all but the large fields. */
  finish(roomFor = (sizeBytes: number): Uint8Array => new Uint8Array(sizeBytes)): Uint8Array[] {
    const end = this.at
    const uncopied = this.uncopied.splice(0)
    this.at = 0
    this.int32(uncopied.reduce((sum, { bytes }) => sum + bytes.length, end - 4))
    const own = roomFor(end)
    own.set(this.buffer.subarray(0, end))
    if (uncopied.length === 0) return [own]
    const parts = uncopied.flatMap(({ at, bytes }, index) => [own.subarray(uncopied[index - 1]?.at ?? 0, at), bytes])
    return [...parts, own.subarray(uncopied.at(-1)!.at)]
  }
}

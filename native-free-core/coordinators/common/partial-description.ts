/**
 * DescribeGroup for a principal that may see only some topics. The coordinator leaves out the others while it writes
 * the document, so that a front end never has to parse megabytes of JSON.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'

/** Beyond the numbers that clients' messages can have. The response is that of DescribeGroup. */
export const partialDescriptionApi = 0x1_0001

interface PartialDescriptionRequest {
  readonly group: string
  /** Prefixes of the topics that the principal may see; `*`: all but the broker's own. */
  readonly prefixes: readonly string[]
}

export const partialDescriptionRequest = {
  write(writer: ByteWriter, { group, prefixes }: PartialDescriptionRequest): void {
    writer.string(group)
    writer.u32(prefixes.length)
    for (const prefix of prefixes) writer.string(prefix)
  },
  read(reader: ByteReader): PartialDescriptionRequest {
    return { group: reader.string(), prefixes: Array.from({ length: reader.u32() }, () => reader.string()) }
  },
}

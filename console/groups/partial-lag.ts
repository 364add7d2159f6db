/**
 * A group's lag by partition, without waiting for partitions that can't be reached.
 * Runs on: browsers. Touches: the broker.
 */
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import {
  Api,
  type PartitionLag,
  readPartialGroupLagResponse,
  writePartialGroupLagRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '#src/client/exports.js'
import { ask } from '../store/broker.js'

export async function partialGroupLag(
  client: Client,
  group: string,
  signal: AbortSignal,
): Promise<readonly PartitionLag[]> {
  const write = (writer: ByteWriter) => writePartialGroupLagRequest(writer, { group })
  return (await ask(client, Api.PartialGroupLag, write, readPartialGroupLagResponse, signal)).partitions
}

export function unreachableIn(partitions: readonly PartitionLag[]): number {
  return partitions.filter(({ endOffset }) => endOffset < 0).length
}

/**
 * Shows how many copies of a topic are in sync, coloured by severity.
 * Runs on: browsers. Touches: the broker.
 */
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import {
  Api,
  readDescribeCopiesResponse,
  type TopicCopies,
  writeDescribeCopiesRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '#src/client/exports.js'
import { isInCluster } from '../frame/session.js'
import { ask } from '../store/broker.js'
import { countOf } from '../words.js'

/** Returns nothing on a standalone broker, where every topic has one copy. */
export async function copiesOf(
  client: Client,
  names: readonly string[],
  signal: AbortSignal,
): Promise<readonly TopicCopies[]> {
  if (!isInCluster.peek() || names.length === 0) return []
  const write = (writer: ByteWriter) => writeDescribeCopiesRequest(writer, { names })
  return (await ask(client, Api.DescribeCopies, write, readDescribeCopiesResponse, signal)).topics
}

export function worstOf(all: readonly TopicCopies[]): TopicCopies | undefined {
  const rankOf = ({ leaderless, short }: TopicCopies) => (leaderless > 0 ? 2 : Number(short > 0))
  return [...all].sort((one, other) => rankOf(other) - rankOf(one) || one.inSync - other.inSync)[0]
}

export function Copies({ of: { copies, inSync, short, leaderless } }: { of: TopicCopies }) {
  if (leaderless > 0) return <b class="bad">no leader for {countOf(leaderless, 'partition')}</b>
  const text = `${inSync} of ${copies} ${copies === 1 ? 'copy' : 'copies'}`
  if (short === 0) return <span class="faint">{text}</span>
  return (
    <b class="warn" title={`Too few copies are in sync in ${countOf(short, 'partition')}`}>
      {text}
    </b>
  )
}

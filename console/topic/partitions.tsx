/**
 * A topic's partitions, with their copies, contents and write rates. The broker sends only the visible part of the
 * list.
 * Runs on: browsers. Touches: the broker.
 */
import type { ComponentChildren } from 'preact'
import { useRef } from 'preact/hooks'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import {
  Api,
  type PartitionCopy,
  type PartitionSummary,
  readListPartitionsResponse,
  writeListPartitionsRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { nowMs } from '../frame/clock.js'
import { isInCluster } from '../frame/session.js'
import { Spark } from '../parts/plot.js'
import { ServerTable } from '../parts/server-table.js'
import { isPhone, Meter } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { ask } from '../store/broker.js'
import { timeHere } from '../store/live.js'
import { type ListPart, useServerList } from '../store/server-list.js'
import { exactText, none, percentText, rateText, sizeText } from '../words.js'
import { PartitionHour } from './partition-hour.js'
import { TopicError } from './topic-error.js'

const hourRefreshMs = 10_000
/** The window over which rates are measured. */
const rateMs = 10_000

const columns: readonly (readonly [head: string, look?: string])[] = [
  ['Partition'],
  ['Leader', 'low copies'],
  ['Copies, by broker', 'copies holders'],
  ['First offset', 'num low extra'],
  ['Next offset', 'num'],
  ['Size', 'num size'],
  ['Written', 'num written-to'],
  ['Last hour, by timestamp', 'chart low'],
  ['Share of the size', 'low extra'],
  ['Segments', 'num low extra'],
]

interface PartitionRow extends PartitionSummary {
  /** -1 if not known yet. */
  readonly writtenPerS: number
  /** The size of the largest partition in the same response. */
  readonly largestBytes: number
  /** The size of the whole topic, or -1 if the response didn't include every partition. */
  readonly topicBytes: number
}

/** Derives each partition's write rate from samples taken since the page was opened. */
class Rates {
  private readonly samples = new Map<number, { readonly timeMs: number; readonly end: number }[]>()

  /** Returns the rate, or -1 if it is not known yet. */
  add({ partitionId, highWatermark: end }: PartitionSummary): number {
    if (end < 0) return -1
    const timeMs = performance.now()
    const samples = [...(this.samples.get(partitionId) ?? []), { timeMs, end }]
    while (samples.length > 2 && samples[1]!.timeMs < timeMs - rateMs) samples.shift()
    this.samples.set(partitionId, samples)
    const first = samples[0]!
    return samples.length < 2 ? -1 : ((end - first.end) * 1000) / (timeMs - first.timeMs)
  }
}

/** Each row sends its own requests, so only the visible rows cost the broker anything. */
function LastHour({ topic, detail }: { topic: string; detail: PartitionSummary }) {
  const hour = useRef(new PartitionHour())
  const newest = useRef(detail)
  newest.current = detail
  const { value: rates, error } = useAnswer(
    (client, signal) => {
      const brokerNowMs = nowMs.peek() - timeHere(0)
      const options = { partitions: [detail.partition], signal }
      return hour.current.rates(newest.current, brokerNowMs, async (timestampMs) => {
        const [found] = await client.admin().listOffsets(topic, { timestampMs }, options)
        return found!
      })
    },
    topic,
    hourRefreshMs,
  ).answer.value
  if (error !== undefined) return <span title={error.message}>?</span>
  if (rates === undefined) return null
  if (rates.every((rate) => rate < 0)) return <span title="Records of this hour may have been deleted">{none}</span>
  return rates.every((rate) => rate === 0) ? <span class="faint">quiet</span> : <Spark points={rates} />
}

function Copy({ copy: { brokerId, state }, leader }: { copy: PartitionCopy; leader: number }) {
  if (state === 'in sync') {
    return (
      <span class={`copy ${brokerId === leader ? 'leads' : ''}`} title={brokerId === leader ? 'leads' : state}>
        {brokerId}
      </span>
    )
  }
  // A copy can only be behind if there is a leader.
  const text = leader < 0 && state === 'behind' ? 'waits' : `is ${state}`
  return (
    <span class={`copy ${state === 'down' || state === 'lost' ? 'gone' : ''} ${leader < 0 ? 'bad' : 'warn'}`}>
      {brokerId} {text}
    </span>
  )
}

function cellsOf(topic: string, one: PartitionRow): ComponentChildren[] {
  const { partition, leader, copies, sizeBytes, largestBytes, topicBytes } = one
  const isKnown = one.highWatermark >= 0
  const leaderText = leader < 0 ? <b class="bad">no leader</b> : `broker ${leader}`
  return [
    <>
      {exactText(partition)}
      {isInCluster.value && <small>{leaderText}</small>}
    </>,
    leaderText,
    copies.map((copy, index) => <Copy key={index} copy={copy} leader={leader} />),
    isKnown ? exactText(one.logStartOffset) : none,
    isKnown ? exactText(one.highWatermark) : none,
    isKnown ? sizeText(sizeBytes) : none,
    rateText(one.writtenPerS),
    isKnown ? !isPhone() && <LastHour key={one.partitionId} topic={topic} detail={one} /> : none,
    !isKnown || largestBytes === 0 ? (
      none
    ) : (
      <span class="gauge">
        {/* Compares them with the largest, as few differ otherwise. */}
        <Meter share={sizeBytes / largestBytes} />{' '}
        {topicBytes > 0 && <span>{percentText(sizeBytes / topicBytes)}</span>}
      </span>
    ),
    isKnown ? exactText(one.segmentCount) : none,
  ]
}

export function Partitions({ topic }: { topic: string }) {
  const rates = useRef(new Rates())
  const list = useServerList<PartitionRow, ListPart<PartitionRow>>(async (client, skip, limit, signal) => {
    const write = (writer: ByteWriter) => writeListPartitionsRequest(writer, { name: topic, skip, limit })
    const { total, items } = await ask(client, Api.ListPartitions, write, readListPartitionsResponse, signal)
    const sizes = items.map(({ sizeBytes }) => sizeBytes).filter((sizeBytes) => sizeBytes >= 0)
    const largestBytes = Math.max(0, ...sizes)
    const topicBytes = sizes.length < total ? -1 : sizes.reduce((sum, sizeBytes) => sum + sizeBytes, 0)
    const rows = items.map((one) => ({ ...one, writtenPerS: rates.current.add(one), largestBytes, topicBytes }))
    return { total, items: rows }
  }, topic)
  const error = list.error.value
  if (error?.name === 'UNKNOWN_TOPIC_OR_PARTITION') return <TopicError topics={[topic]} error={error} />
  return (
    <ServerTable
      list={list}
      label="Partitions"
      look={`partitions ${isInCluster.value ? 'copied' : ''}`}
      head={columns.map(([head, look]) => (
        <span key={head} role="columnheader" class={look}>
          {head}
        </span>
      ))}
      looks={columns.map(([, look]) => look)}
      cells={(one) => cellsOf(topic, one)}
      keyOf={({ partitionId }) => `partition ${partitionId}`}
      listKey={topic}
      empty={null}
    />
  )
}

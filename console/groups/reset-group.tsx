/**
 * Moves a group to another position, after a preview in numbers.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { upTo } from '#core/client/record-total.js'
import type { Client } from '#src/client/browser.js'
import { effectOfMoves } from '#src/client/losses.js'
import { deadLetterTopicsOf } from '#src/client/processing/dead-letter-reader.js'
import { client } from '../frame/session.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { Command, commandLine } from '../parts/button.js'
import { Answered } from '../parts/notice.js'
import { quoted } from '../parts/quoted.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { describeGroup, groupLag, resetGroup } from '../store/broker.js'
import { timeOfText } from '../topic/place.js'
import { capital, countOf, dateText, exactText, recordsText, utc } from '../words.js'

const places = [
  ['latest', 'the newest record'],
  ['-10m', '10 minutes ago'],
  ['-1h', '1 hour ago'],
  ['earliest', 'the oldest record'],
  ['time', 'another time'],
] as const

const refreshMs = 2000

interface Move {
  readonly partition: PartitionLag
  /** The offset from which the group would resume without the reset. */
  readonly from: number
  readonly to: number
}

/**
 * `only` is a topic, or empty for all topics except dead letters, because letters that were sent back would be
 * delivered twice.
 */
async function partitionsToMove(
  current: Client,
  group: string,
  only: string,
  signal: AbortSignal,
): Promise<readonly PartitionLag[]> {
  const { partitions } = await groupLag(current, group, signal)
  if (only !== '') return partitions.filter(({ topic }) => topic === only)
  const letters = await deadLetterTopicsOf(current, [...new Set(partitions.map(({ topic }) => topic))], signal)
  return partitions.filter(({ topic }) => !letters.includes(topic))
}

/** `place` is `earliest`, `latest` or a time. */
async function movesTo(
  current: Client,
  partitions: readonly PartitionLag[],
  place: string,
  signal: AbortSignal,
): Promise<readonly Move[]> {
  const found = new Map<string, number>()
  const timestampMs = timeOfText(place, Date.now(), false)
  if (timestampMs !== undefined) {
    for (const topic of new Set(partitions.map((one) => one.topic))) {
      for (const { partition, offset } of await current.admin().listOffsets(topic, { timestampMs }, { signal })) {
        found.set(`${topic} ${partition}`, offset)
      }
    }
  }
  return partitions.map((partition) => {
    const { topic, committedOffset, logStartOffset, endOffset } = partition
    const byTime = found.get(`${topic} ${partition.partition}`) ?? -1
    const to = place === 'earliest' ? logStartOffset : place === 'latest' || byTime < 0 ? endOffset : byTime
    return { partition, from: Math.max(committedOffset, logStartOffset), to }
  })
}

async function planOf(current: Client, group: string, only: string, place: string, signal: AbortSignal) {
  const moves = await movesTo(current, await partitionsToMove(current, group, only, signal), place, signal)
  const places = moves.map(({ partition: { topic, partition }, from, to }) => ({ topic, partition, from, to }))
  const memberCount = (await describeGroup(current, group, signal)).members.length
  return { moves, memberCount, ...(await effectOfMoves(current, places, signal)) }
}

function Preview({ plan: { moves, counts, again, skipped } }: { plan: Awaited<ReturnType<typeof planOf>> }) {
  const topics = new Map<string, { from: number; to: number; change: number; isExact: boolean }>()
  for (const [index, { partition, from, to }] of moves.entries()) {
    const sums = topics.get(partition.topic) ?? { from: 0, to: 0, change: 0, isExact: true }
    const { records, isExact } = counts[index]!
    const change = sums.change + Math.sign(to - from) * Math.max(0, records)
    topics.set(partition.topic, { from: sums.from + from, to: sums.to + to, change, isExact: sums.isExact && isExact })
  }
  return (
    <div class="preview" role="status">
      <p>
        {again.records !== 0 && <b>{capital(recordsText(again))} will be read again. </b>}
        {skipped.records !== 0 && <b class="warn">{capital(recordsText(skipped))} will be skipped. </b>}
        {again.records === 0 && skipped.records === 0 && 'It is there already.'}
      </p>
      <Table
        label="Preview"
        columns={[['Topic'], ['From', 'num'], ['To', 'num'], ['Difference', 'num']]}
        rows={Array.from(topics, ([topic, { from, to, change, isExact }]) => [
          topic,
          exactText(from),
          exactText(to),
          `${upTo(Math.abs(change), isExact)}${change > 0 ? '+' : change < 0 ? '−' : ''}${exactText(Math.abs(change))}`,
        ])}
      />
    </div>
  )
}

interface ResetGroupProps {
  readonly name: string
  readonly topics: readonly string[]
}

export function ResetGroup({ name, topics }: ResetGroupProps) {
  const topic = useSignal('')
  const place = useSignal('-10m')
  const typed = useSignal('')
  const isTyped = place.value === 'time'
  const text = typed.value.trim()
  const timeMs = timeOfText(text, Date.now(), utc.value)
  const isPast = timeMs !== undefined && timeMs <= Date.now()
  // The command line reads a time without a zone as local, and knows no time of day.
  const time = isPast ? (text.startsWith('-') ? text : new Date(timeMs).toISOString()) : undefined
  const chosen = isTyped ? time : place.value
  const only = topic.value
  const asked = useAnswer(
    async (current, signal) => (chosen === undefined ? undefined : planOf(current, name, only, chosen, signal)),
    `${chosen} ${only}`,
    refreshMs,
  )
  const where = only === '' ? `--to ${chosen}` : `--topic ${quoted(only)} --to ${chosen}`
  const { moves = [], memberCount = 0 } = asked.answer.value.value ?? {}
  const reset = async (signal: AbortSignal) => {
    const current = client.value!
    // Records and partitions may have been added since the preview.
    const now = await movesTo(current, await partitionsToMove(current, name, only, signal), chosen!, signal)
    const offsets = now.map(({ partition: { topicId, partition }, to }) => {
      return { topicId, partition, offset: to, leaderEpoch: -1, metadata: '' }
    })
    await resetGroup(current, name, offsets, signal)
  }
  return (
    <ActionDialog
      title={`Reset ${aliasOf(name)}`}
      action={moves.length === 0 ? 'Reset' : `Reset ${countOf(moves.length, 'partition')}`}
      isDisabled={chosen === undefined || moves.length === 0 || memberCount > 0}
      run={reset}
    >
      <div class="fields">
        <label for="place">It goes on from</label>
        <select
          id="place"
          onChange={(event) => {
            place.value = event.currentTarget.value
          }}
        >
          {places.map(([value, text]) => (
            <option key={value} value={value} selected={value === place.value}>
              {text}
            </option>
          ))}
        </select>
        {isTyped && (
          <>
            <label for="time">Time</label>
            <div class="draft">
              <input
                id="time"
                class="code"
                placeholder="-15m, 09:30, 2026-12-17 09:30"
                autocomplete="off"
                aria-describedby="understood"
                value={typed.value}
                onInput={(event) => (typed.value = event.currentTarget.value)}
              />
              <p id="understood" class={chosen === undefined && text !== '' ? 'bad' : 'faint'}>
                {timeMs === undefined
                  ? 'Write -15m, 09:30 or 2026-12-17 09:30.'
                  : `${dateText(timeMs)} ${utc.value ? 'UTC' : 'local time'}${chosen ? '' : ' is in the future'}`}
              </p>
            </div>
          </>
        )}
        {topics.length > 1 && (
          <>
            <label for="moved">In</label>
            <select
              id="moved"
              value={only}
              onChange={(event) => {
                topic.value = event.currentTarget.value
              }}
            >
              <option value="">all topics except dead letters</option>
              {topics.map((one) => (
                <option key={one} value={one}>
                  {one}
                </option>
              ))}
            </select>
          </>
        )}
      </div>
      {chosen !== undefined && (
        <>
          <Answered of={asked} what="The positions" rows={3}>
            {(value) => <Preview plan={value!} />}
          </Answered>
          <Command text={commandLine(`group reset-offsets ${quoted(aliasOf(name))} ${where} --dry-run`)} />
        </>
      )}
      {memberCount > 0 && (
        <p class="warn">
          {memberCount === 1
            ? 'Its member would go on where it is. Stop it first;'
            : `Its ${exactText(memberCount)} members would go on where they are. Stop them first;`}{' '}
          then the group can be moved.
        </p>
      )}
    </ActionDialog>
  )
}

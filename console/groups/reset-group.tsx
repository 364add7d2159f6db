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
import { Command, commandLine } from '../parts/button.js'
import { closeDialog, Dialog } from '../parts/dialog.js'
import { Answered, Problem } from '../parts/notice.js'
import { quoted } from '../parts/quoted.js'
import { Table } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { groupLag, resetGroup } from '../store/broker.js'
import { capital, countOf, exactText, recordsText } from '../words.js'

const places = [
  ['latest', 'the newest record'],
  ['-10m', '10 minutes ago'],
  ['-1h', '1 hour ago'],
  ['earliest', 'the oldest record'],
] as const

type Place = (typeof places)[number][0]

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

async function movesTo(
  current: Client,
  partitions: readonly PartitionLag[],
  place: Place,
  signal: AbortSignal,
): Promise<readonly Move[]> {
  const found = new Map<string, number>()
  if (place === '-10m' || place === '-1h') {
    for (const topic of new Set(partitions.map((one) => one.topic))) {
      for (const { partition, offset } of await current.admin().listOffsets(topic, place, { signal })) {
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

async function planOf(current: Client, group: string, only: string, place: Place, signal: AbortSignal) {
  const moves = await movesTo(current, await partitionsToMove(current, group, only, signal), place, signal)
  const places = moves.map(({ partition: { topic, partition }, from, to }) => ({ topic, partition, from, to }))
  return { moves, ...(await effectOfMoves(current, places, signal)) }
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
  readonly memberCount: number
}

export function ResetGroup({ name, topics, memberCount }: ResetGroupProps) {
  const topic = useSignal('')
  const place = useSignal<Place>('-10m')
  const error = useSignal<unknown>(undefined)
  const chosen = place.value
  const only = topic.value
  const asked = useAnswer((current, signal) => planOf(current, name, only, chosen, signal), `${chosen} ${only}`)
  const where = only === '' ? `--to ${chosen}` : `--topic ${quoted(only)} --to ${chosen}`
  const moves = asked.answer.value.value?.moves
  const reset = async () => {
    if (moves === undefined || memberCount > 0) return
    try {
      const offsets = moves.map(({ partition: { topicId, partition }, to }) => {
        return { topicId, partition, offset: to, leaderEpoch: -1, metadata: '' }
      })
      await resetGroup(client.value!, name, offsets)
      closeDialog()
    } catch (thrown) {
      error.value = thrown
    }
  }
  return (
    <Dialog
      title={`Reset ${aliasOf(name)}`}
      onSubmit={() => void reset()}
      action={
        <button type="submit" class="button main" disabled={moves === undefined || memberCount > 0}>
          Reset {countOf(moves?.length ?? 0, 'partition')}
        </button>
      }
    >
      <div class="fields">
        <label for="place">It goes on from</label>
        <select
          id="place"
          onChange={(event) => {
            place.value = event.currentTarget.value as Place
          }}
        >
          {places.map(([value, text]) => (
            <option key={value} value={value} selected={value === chosen}>
              {text}
            </option>
          ))}
        </select>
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
      <Answered of={asked} what="The positions" rows={3}>
        {(value) => <Preview plan={value} />}
      </Answered>
      <Command text={commandLine(`group reset-offsets ${quoted(aliasOf(name))} ${where} --dry-run`)} />
      {memberCount > 0 && (
        <p class="warn">
          {memberCount === 1
            ? 'Its member would go on where it is. Stop it first;'
            : `Its ${exactText(memberCount)} members would go on where they are. Stop them first;`}{' '}
          then the group can be moved.
        </p>
      )}
      <Problem error={error.value} />
    </Dialog>
  )
}

/**
 * The dialogs that add partitions to a topic, and delete its records.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import type { JSX } from 'preact'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicDescription } from '#src/client/exports.js'
import { client } from '../frame/session.js'
import { ActionDialog } from '../parts/action-dialog.js'
import { Problem } from '../parts/notice.js'
import { useAnswer } from '../store/answer.js'
import { countOf, exactText, recordsText } from '../words.js'
import { useBackupCheck } from './backup-warning.js'

interface Props {
  readonly topic: TopicDescription
}

const maxListedPartitions = 1000
const refreshMs = 1000

export function AddPartitions({ topic: { name, partitions } }: Props): JSX.Element {
  const typed = useSignal(String(partitions.length + 1))
  const add = async (signal: AbortSignal): Promise<void> => {
    const total = /^\d{1,9}$/.test(typed.value.trim()) ? Number(typed.value) : 0
    if (total <= partitions.length) {
      throw new StreamBusError('USAGE', `the total is "${typed.value}"`, {
        remedy: `Use a number above ${partitions.length}.`,
      })
    }
    await client.value!.admin().addPartitions(name, { partitions: total }, { signal })
  }
  return (
    <ActionDialog title={`Add partitions to ${name}`} action="Add partitions" run={add}>
      <p>
        It has {countOf(partitions.length, 'partition')}. You can’t remove any later. Keys move to other partitions, so
        a key’s new records may be read before its old ones.
      </p>
      <label for="total">Partitions in total</label>
      <input
        id="total"
        inputMode="numeric"
        value={typed.value}
        onInput={(event) => (typed.value = event.currentTarget.value)}
      />
    </ActionDialog>
  )
}

/** Deletes up to the offsets that it shows, so records that arrive while it is open stay. */
export function DeleteRecords({ topic }: Props): JSX.Element {
  const { name } = topic
  const described = useAnswer((current, signal) => current.admin().describeTopic(name, { signal }), name)
  const { partitions } = described.answer.value.value ?? topic
  const chosen = useSignal('')
  const typed = useSignal('')
  const one = chosen.value === '' ? undefined : partitions[Number(chosen.value)]
  const offset = one === undefined || typed.value.trim() === '' ? undefined : Number(typed.value)
  const isWrong = offset !== undefined && !(Number.isInteger(offset) && offset >= 0 && offset <= one!.highWatermark)
  const cuts = (one === undefined ? partitions : [one])
    .map(({ partition, logStartOffset, highWatermark }) => ({
      partition,
      logStartOffset,
      end: offset ?? highWatermark,
    }))
    .filter(({ logStartOffset, end }) => end > logStartOffset)
  const ranges = isWrong ? [] : cuts.map(({ partition, end }) => ({ partition, endOffset: end }))
  const key = JSON.stringify(ranges)
  const counted = useAnswer(
    async (current, signal) => ({ key, count: await current.admin().countRecords(name, { ranges, signal }) }),
    key,
    refreshMs,
  ).answer.value
  const count = counted.value?.key === key ? counted.value.count : undefined
  const backup = useBackupCheck(name)
  const remove = async (signal: AbortSignal): Promise<boolean> => {
    if (!(await backup.isAsShown())) return false
    for (const [index, { partition, end }] of cuts.entries()) {
      await client
        .value!.admin()
        .deleteRecords(name, partition, end, { signal })
        .catch((thrown: unknown) => {
          const { name: code, message, remedy } = StreamBusError.from(thrown)
          const before = index === 0 ? '' : `the records of ${countOf(index, 'partition')} were deleted, but then: `
          throw new StreamBusError(code, before + message, { remedy })
        })
    }
    return true
  }
  return (
    <ActionDialog
      title={`Delete records of ${name}`}
      action="Delete for good"
      confirm={name}
      isDisabled={count === undefined || count.records === 0 || !backup.isKnown}
      run={remove}
    >
      <div class="fields">
        <label for="partition">Partition</label>
        <select id="partition" value={chosen.value} onChange={(event) => (chosen.value = event.currentTarget.value)}>
          <option value="">all</option>
          {partitions.slice(0, maxListedPartitions).map(({ partition }) => (
            <option key={partition}>{partition}</option>
          ))}
        </select>
        {one !== undefined && (
          <>
            <label for="before">Before offset</label>
            <input
              id="before"
              inputMode="numeric"
              placeholder={String(one.highWatermark)}
              value={typed.value}
              onInput={(event) => (typed.value = event.currentTarget.value)}
            />
          </>
        )}
      </div>
      <p class={isWrong ? 'bad' : ''} role="status">
        {isWrong
          ? `The offset must be a whole number up to ${exactText(one!.highWatermark)}.`
          : count && `This deletes ${recordsText(count)}, even if a group hasn’t read them. Newer ones stay.`}
      </p>
      {backup.note}
      <Problem error={counted.error} />
    </ActionDialog>
  )
}

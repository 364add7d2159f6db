/**
 * A group's offsets, one row per partition. Only the visible rows are drawn.
 * Runs on: browsers. Touches: the address.
 */
import { upTo } from '#core/client/record-total.js'
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import { address, hrefOf, keep } from '../frame/address.js'
import { List, rowHeight } from '../parts/table.js'
import { recordPlaceText } from '../topic/place.js'
import { exactText, none, spanText } from '../words.js'

type Order = (one: PartitionLag, other: PartitionLag) => number

const maxRowsInSight = 12

/** Partitions with unknown lag sort first. */
const weightOf = ({ endOffset }: PartitionLag, lag: number) => (endOffset < 0 ? Number.MAX_SAFE_INTEGER : lag)

/** The broker already sorts them by topic and partition. */
const orders: Readonly<Record<string, Order>> = {
  topic: () => 0,
  records: (one, other) => weightOf(other, other.lagRecords) - weightOf(one, one.lagRecords),
  time: (one, other) => weightOf(other, other.lagMs) - weightOf(one, one.lagMs),
}

const columns: readonly (readonly [head: string, look: string, sort?: string])[] = [
  ['Topic', '', 'topic'],
  ['Partition', 'num'],
  ['Committed', 'num low'],
  ['End', 'num low'],
  ['Records behind', 'num', 'records'],
  ['Time behind', 'num low', 'time'],
  ['Member', 'low'],
]

function cellsOf(one: PartitionLag, member: string | undefined) {
  const { topic, partition, committedOffset, endOffset, lagRecords, lagMs } = one
  const committed = committedOffset < 0 ? none : exactText(committedOffset)
  const end = endOffset < 0 ? none : exactText(endOffset)
  const from = committedOffset < 0 || lagRecords <= 0 ? {} : { from: recordPlaceText(partition, committedOffset) }
  return [
    <>
      <a class="name" href={hrefOf(['topics', topic, 'messages'], from)}>
        {topic}
      </a>
      <small>
        at {committed} of {end}
      </small>
    </>,
    exactText(partition),
    committed,
    end,
    endOffset < 0 ? <b class="bad">no answer</b> : upTo(lagRecords, one.isExact) + exactText(lagRecords),
    lagMs < 0 ? none : lagMs === 0 ? '0' : spanText(lagMs),
    member ?? <span class="faint">none</span>,
  ]
}

interface OffsetsProps {
  readonly partitions: readonly PartitionLag[]
  /** Keyed by member id. */
  readonly memberNames: ReadonlyMap<string, string>
}

export function Offsets({ partitions, memberNames }: OffsetsProps) {
  if (partitions.length === 0) return null
  const sort = Object.keys(orders).find((key) => key === address.value.query.get('sort')) ?? 'topic'
  const rows = [...partitions].sort(orders[sort])
  const height = (Math.min(rows.length, maxRowsInSight + 0.5) + 1) * rowHeight()
  return (
    <section>
      <h2>Offsets</h2>
      <div class="window" style={{ height: `${height}px` }}>
        <List
          label="Offsets"
          look="offsets"
          listKey={sort}
          count={rows.length}
          keyOf={(index) => `${rows[index]!.topic} ${rows[index]!.partition}`}
          head={columns.map(([head, look, key]) => (
            <span
              key={head}
              role="columnheader"
              class={look}
              aria-sort={key !== sort ? undefined : key === 'topic' ? 'ascending' : 'descending'}
            >
              {key === undefined ? (
                head
              ) : (
                <button type="button" class="plain" onClick={() => keep('sort', key)}>
                  {head}
                </button>
              )}
            </span>
          ))}
          row={(index) => {
            const one = rows[index]!
            const member = one.memberId === '' ? undefined : (memberNames.get(one.memberId) ?? one.memberId)
            return cellsOf(one, member).map((cell, column) => (
              <span key={column} role="cell" class={columns[column]![1]}>
                {cell}
              </span>
            ))
          }}
        />
      </div>
    </section>
  )
}

/**
 * The table of a topic's keys, a page at a time. The visible page is refreshed every second.
 * Runs on: browsers. Touches: the broker.
 */
import { useMemo } from 'preact/hooks'
import { mediaTypeOf, isJsonType, type StreamState } from '#core/coordinators/streams/stream-state.js'
import type { TopicDescription } from '#src/client/exports.js'
import { address, go, hrefOf, keep } from '../frame/address.js'
import { isStill, nowMs } from '../frame/clock.js'
import { Button } from '../parts/button.js'
import { Answered, Notice, Problem } from '../parts/notice.js'
import { List } from '../parts/table.js'
import { useAnswer } from '../store/answer.js'
import { countOf, dayText, isSameDay, sizeText, timeText } from '../words.js'
import { placeOf, tokenOf } from './decoded-keys.js'
import { lineOf } from './field-text.js'
import { type KeyRow, keyRows } from './key-rows.js'
import { decodedTopics } from './read-spans.js'
import { RecordPane } from './record-pane.js'
import { PartText } from './value-text.js'

const refreshMs = 1000
/** The broker decodes the records of a page one by one. */
const decodedRefreshMs = 3000
const looks = ['code', 'code', 'num low', 'num low', 'num low']

function lengthText({ contentType, position }: StreamState): string {
  return isJsonType(contentType) ? countOf(position, 'message') : sizeText(position)
}

function cellsOf({ record, stream }: KeyRow) {
  const { key, value, timestampMs, partition, offset } = record
  return [
    <button type="button" class="key">
      {key?.sizeBytes === 0 ? <i class="name">empty</i> : <PartText parts={lineOf(key)} />}
    </button>,
    stream ? (
      `${stream.isClosed ? 'closed' : 'open'}, ${mediaTypeOf(stream.contentType)}`
    ) : (
      <PartText parts={lineOf(value)} />
    ),
    stream ? lengthText(stream) : sizeText(value?.sizeBytes ?? 0),
    isSameDay(timestampMs, nowMs.value) ? timeText(timestampMs) : dayText(timestampMs),
    `${partition}:${offset}`,
  ]
}

function Rows({ rows, listKey }: { rows: readonly KeyRow[]; listKey: string }) {
  const chosenId = address.value.query.get('key')
  const chosen = rows.find(({ id }) => id === chosenId)
  const heads = [...(rows[0]!.stream ? ['Stream', 'State'] : ['Key', 'Latest value']), 'Size', 'Written', 'Record']
  const search = (filter: string) => go(hrefOf(['topics', rows[0]!.record.topic, 'messages'], { filter }))
  const choose = (row?: KeyRow) => {
    // A stream's last record says little, so show all of its records under Messages.
    if (row?.stream) search(`key == ${JSON.stringify(new TextDecoder().decode(row.record.key?.bytes))}`)
    else keep('key', row?.id ?? '')
  }
  return (
    <div class={`split ${chosen ? 'open' : ''}`} onKeyDown={({ key }) => key === 'Escape' && choose()}>
      <List
        label="Keys"
        look="key-list"
        listKey={listKey}
        head={heads.map((head, column) => (
          <span key={head} role="columnheader" class={column > 1 ? looks[column] : undefined}>
            {head}
          </span>
        ))}
        count={rows.length}
        keyOf={(index) => rows[index]!.id}
        rowProps={(index) => ({ class: rows[index] === chosen ? 'chosen' : '', onClick: () => choose(rows[index]) })}
        row={(index) =>
          cellsOf(rows[index]!).map((cell, column) => (
            <span key={column} role="cell" class={looks[column]}>
              {cell}
            </span>
          ))
        }
      />
      {chosen && <RecordPane record={chosen.record} close={() => choose()} add={search} />}
    </div>
  )
}

export function KeyTable({ topic, prefix }: { topic: TopicDescription; prefix: string }) {
  const { query } = address.value
  const after = /^k\d{1,9}\.[\da-f]*$/.exec(query.get('after') ?? '')?.[0] ?? ''
  const page = after === '' ? 1 : Math.max(2, Math.floor(Number(query.get('page'))) || 0)
  /** Where the pages begin that the user has seen. */
  const starts = useMemo(() => new Map([[1, '']]), [prefix]).set(page, after)
  const turnTo = (number: number, token = starts.get(number)!) => {
    keep('key', '')
    keep('page', number === 1 ? '' : `${number}`)
    keep('after', token)
  }
  const listKey = `${after} ${prefix}`
  const wanted = { topic, prefix, from: after === '' ? undefined : placeOf(after) }
  const asked = useAnswer(
    async (client, signal) => ({ ...(await keyRows(client, wanted, signal)), page }),
    listKey,
    decodedTopics.size > 0 ? decodedRefreshMs : refreshMs,
    true,
  )
  const { error } = asked.answer.value
  const noun = topic.configs['kind'] === 'streams' ? 'stream' : 'key'
  if (error?.name === 'KEY_INDEX_BUILDING') {
    return (
      <Notice title="The index is being built" text={`The ${noun}s appear here when it is done. ${error.message}.`} />
    )
  }
  return (
    <Answered of={asked} what={`The ${noun}s`}>
      {({ rows, next, page: shown }) => {
        const isAll = next === undefined && shown === 1
        if (isAll && rows.length === 0) {
          const title = prefix === '' ? `No ${noun}s yet` : `No ${noun} starts with “${prefix}”`
          return <Notice title={title} text={`New ${noun}s appear here as they are written.`} />
        }
        const count = countOf(rows.length, noun) + (isAll ? '' : ` on page ${shown}`)
        return (
          <>
            <div class="progress">
              {error ? <Problem error={error} /> : <p>{`${isStill.value ? 'Paused' : 'Live'}: ${count}`}</p>}
              {!isAll && (
                <>
                  <Button
                    look="small"
                    disabled={shown === 1}
                    onClick={() => turnTo(starts.has(shown - 1) ? shown - 1 : 1)}
                  >
                    {shown === 1 || starts.has(shown - 1) ? 'Previous' : 'First'}
                  </Button>
                  <Button look="small" disabled={next === undefined} onClick={() => turnTo(shown + 1, tokenOf(next!))}>
                    Next
                  </Button>
                </>
              )}
            </div>
            {rows.length > 0 && <Rows rows={rows} listKey={listKey} />}
          </>
        )
      }}
    </Answered>
  )
}

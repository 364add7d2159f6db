/**
 * Shows one record in full beside the list: as a tree, as text or in hex, and its headers.
 * Runs on: browsers. Touches: the broker, for a value that is too large to be kept.
 */
import { useSignal } from '@preact/signals'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { hrefOf } from '../frame/address.js'
import { client, may } from '../frame/session.js'
import { Button, CopyButton } from '../parts/button.js'
import { useLeaving } from '../parts/leaving.js'
import { errorTexts } from '../parts/notice.js'
import { dateText, sizeText } from '../words.js'
import { save } from './export-lines.js'
import { hexLines, isCut, lineOf, pageOf, textOf } from './field-text.js'
import { isBrokenJson, partsOf } from './json-text.js'
import { recordPlaceText } from './place.js'
import type { Field, ShownRecord } from './records.js'
import { Trace } from './trace.js'
import { Tree } from './tree.js'
import { PartText } from './value-text.js'
import { readRecord } from './read-spans.js'

type Look = 'Tree' | 'Text' | 'Hex' | 'Headers'

/** Reads the record again, because rows keep only the start of each value. */
async function saveValue(record: ShownRecord, signal: AbortSignal): Promise<string> {
  try {
    const value = (await readRecord(client.value!, record, { isWhole: true, signal }))?.value
    if (!value) return 'It has been deleted'
    save(`${record.topic}-${record.partition}-${record.offset}`, new Blob([new Uint8Array(value.bytes)]))
    return 'Saved'
  } catch (error) {
    return errorTexts(error).message
  }
}

function Headers({ headers }: Pick<ShownRecord, 'headers'>) {
  if (headers.length === 0) return <p class="faint">This record has no headers.</p>
  return (
    <dl class="pairs code">
      {headers.map(({ name, value }, index) => [
        <dt key={index}>{visibleInLine(name)}</dt>,
        <dd key={`${index} value`}>
          <PartText parts={lineOf(value)} />
        </dd>,
      ])}
    </dl>
  )
}

function Value({ value, look, add }: { value: Field; look: Look; add: (text: string) => void }) {
  const text = textOf(value)
  const parts = look === 'Tree' && text !== undefined ? partsOf(text, isCut(value)) : undefined
  if (parts !== undefined) return <Tree parts={parts} add={add} />
  const page = pageOf(value)
  const isHex = look === 'Hex' || page.look === 'hex'
  return (
    <>
      {look !== 'Hex' && page.look === 'hex' && <p class="faint">This value is not text.</p>}
      {look !== 'Hex' && text !== undefined && !isCut(value) && isBrokenJson(text) && (
        <p class="warn">This looks like JSON, but is not valid.</p>
      )}
      <pre tabIndex={0} class={isHex ? 'hex' : page.look}>
        {isHex ? hexLines(value.bytes) : <PartText parts={page.parts} />}
      </pre>
    </>
  )
}

interface RecordPaneProps {
  readonly record: ShownRecord
  close(): void
  /** Adds a condition to the filter. */
  add(condition: string): void
}

export function RecordPane({ record, close, add }: RecordPaneProps) {
  const { topic, partition, offset, timestampMs, key, value, headers } = record
  const leaving = useLeaving()
  const look = useSignal<Look>('Tree')
  const text = value === null || isCut(value) ? undefined : textOf(value)
  const place = recordPlaceText(partition, offset)
  const looks: readonly (readonly [Look, string])[] = [
    ['Tree', 'Tree'],
    ['Text', 'Text'],
    ['Hex', 'Hex'],
    ['Headers', headers.length === 0 ? 'Headers' : `Headers ${headers.length}`],
  ]
  return (
    <aside class="pane" aria-label="Record">
      <header>
        <h2>
          {partition}:{offset}
        </h2>
        <span class="faint">{dateText(timestampMs)}</span>
        <button type="button" class="button small" aria-keyshortcuts="Escape" onClick={close}>
          Close
        </button>
      </header>
      <dl class="pairs">
        <dt>Key</dt>
        <dd class="code">
          <PartText parts={lineOf(key)} />
        </dd>
        <dt>Size</dt>
        <dd>{value === null ? 'no value: in a compacted topic, this deletes the key' : sizeText(value.sizeBytes)}</dd>
        <Trace headers={headers} />
      </dl>
      <div class="looks" role="group" aria-label="Show as">
        {looks.map(([name, words]) => (
          <button
            key={name}
            type="button"
            class="button plain"
            aria-pressed={look.value === name}
            onClick={() => {
              look.value = name
            }}
          >
            {words}
          </button>
        ))}
      </div>
      {value !== null && isCut(value) && look.value !== 'Headers' && (
        <p class="warn">The first {sizeText(value.bytes.length)} are shown.</p>
      )}
      {look.value === 'Headers' ? (
        <Headers headers={headers} />
      ) : (
        value !== null && <Value value={value} look={look.value} add={add} />
      )}
      <div class="actions">
        {text !== undefined && <CopyButton text={() => text} />}
        {value !== null && text === undefined && (
          <Button look="small" onClick={() => saveValue(record, leaving)}>
            {`Save all ${sizeText(value.sizeBytes)}`}
          </Button>
        )}
        <CopyButton text={() => location.origin + hrefOf(['topics', topic, 'messages'], { record: place })}>
          Copy link
        </CopyButton>
        {may('write', 'topic', topic) && (
          <a class="button small" href={hrefOf(['topics', topic, 'produce'], { like: place })}>
            Send again, changed
          </a>
        )}
      </div>
    </aside>
  )
}

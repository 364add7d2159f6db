/**
 * Saves all of a list's records to a file, after showing which ones and how many.
 * Runs on: browsers. Touches: the broker.
 */
import { missingText } from '#core/client/missing-partitions.js'
import { totalOf } from '#core/client/record-total.js'
import { useSignal } from '@preact/signals'
import type { Client } from '#src/client/exports.js'
import { client } from '../frame/session.js'
import { Command } from '../parts/button.js'
import { closeDialog, Dialog } from '../parts/dialog.js'
import { useLeaving } from '../parts/leaving.js'
import { Problem } from '../parts/notice.js'
import { useAnswer } from '../store/answer.js'
import { capital, countOf, exactText, recordsText } from '../words.js'
import { exportLines, maxRecords, type Saved } from './export-lines.js'
import { decodedTopics } from './read-spans.js'
import type { Reader } from './reader.js'

interface ExportDialogProps {
  readonly reader: Reader
  readonly topics: readonly string[]
  readonly filter: string
  readonly from: string
  /** The command that prints all the records. */
  readonly command: string
}

function savedText({ records, isCut, unreadable }: Saved): string {
  const what = isCut ? `The newest ${countOf(records, 'record')} are saved` : `${countOf(records, 'record')} saved`
  const left = unreadable === 0 ? '' : ` ${countOf(unreadable, 'record')} can’t be read, and are not in the file.`
  return `${what}.${left}`
}

/** Offsets can lack a record, so the broker counts them. */
async function contentsOf(current: Client, reader: Reader, topics: readonly string[], signal: AbortSignal) {
  const spans = await reader.allSpans(signal)
  const counts = topics.map((topic) => {
    const ranges = spans
      .filter((span) => span.topic === topic)
      .map(({ partition, startOffset, endOffset }) => ({ partition, fromOffset: startOffset, endOffset }))
    return current.admin().countRecords(topic, { ranges, signal })
  })
  return { spans, total: totalOf(await Promise.all(counts)) }
}

export function ExportDialog({ reader, topics, filter, from, command }: ExportDialogProps) {
  const signal = useLeaving()
  const contents = useAnswer((current, ended) => contentsOf(current, reader, topics, ended), '').answer.value
  const { spans, total = { records: 0, isExact: true } } = contents.value ?? {}
  const count = useSignal(0)
  const isBusy = useSignal(false)
  const saved = useSignal<Saved | undefined>(undefined)
  const error = useSignal<unknown>(undefined)
  const save = async () => {
    if (saved.value !== undefined) return closeDialog()
    if (isBusy.value || spans === undefined) return
    isBusy.value = true
    error.value = undefined
    const progress = (records: number) => {
      count.value = records
    }
    try {
      saved.value = await exportLines(client.value!, topics.join('+'), spans, { filter, signal, progress })
    } catch (thrown) {
      error.value = thrown
    }
    isBusy.value = false
  }
  const isLarge = total.records > maxRecords
  const since = from === '' || from === 'latest' ? '' : ` from ${from} on`
  const all = `${recordsText(total)}${since}`
  const isAll = reader.missing.value.length === 0 && total.isExact
  const label =
    filter === ''
      ? `Save ${recordsText({ ...total, records: Math.min(total.records, maxRecords) })}`
      : 'Save what matches'
  return (
    <Dialog
      title={`Export ${topics.join(' + ')}`}
      onSubmit={() => void save()}
      action={
        <button type="submit" class="button main" disabled={isBusy.value || total.records === 0}>
          {saved.value === undefined ? label : 'Done'}
        </button>
      }
    >
      {spans !== undefined && (
        <p>
          {filter === '' ? capital(isAll ? `all ${all}` : all) : `Those of ${all} that match ${filter}`}, as lines of
          JSON.
          {isLarge && ` A file has up to ${exactText(maxRecords)}, the newest. This command prints all:`}
        </p>
      )}
      {decodedTopics.size > 0 && (
        <p>They are decoded, as in the list. For a copy that you can produce again, choose Show as stored first.</p>
      )}
      {reader.missing.value.length > 0 && (
        <p class="warn">The file will be incomplete: {missingText(reader.missing.value)}.</p>
      )}
      {isLarge && <Command text={command} />}
      {(isBusy.value || saved.value !== undefined) && (
        <p role="status">
          {saved.value === undefined ? `${countOf(count.value, 'record')} so far` : savedText(saved.value)}
        </p>
      )}
      <Problem error={error.value ?? contents.error} />
    </Dialog>
  )
}

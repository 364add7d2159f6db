/**
 * Saves all of a list's records to a file, after showing which ones and how many.
 * Runs on: browsers. Touches: the broker.
 */
import { missingText } from '#core/client/missing-partitions.js'
import { useSignal } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'
import { client } from '../frame/session.js'
import { Command } from '../parts/button.js'
import { closeDialog, Dialog } from '../parts/dialog.js'
import { Problem } from '../parts/notice.js'
import { countOf, exactText } from '../words.js'
import { exportLines, maxRecords, type Saved } from './export-lines.js'
import type { Reader } from './reader.js'
import { lengthOf, type Span } from './records.js'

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

export function ExportDialog({ reader, topics, filter, from, command }: ExportDialogProps) {
  const leaving = useMemo(() => new AbortController(), [])
  const spans = useSignal<readonly Span[] | undefined>(undefined)
  const count = useSignal(0)
  const isBusy = useSignal(false)
  const saved = useSignal<Saved | undefined>(undefined)
  const error = useSignal<unknown>(undefined)
  const { signal } = leaving
  const failed = (thrown: unknown) => {
    if (!signal.aborted) error.value = thrown
  }
  useEffect(() => {
    reader.allSpans(signal).then((all) => {
      spans.value = all
    }, failed)
    return () => leaving.abort()
  }, [])
  const save = async () => {
    if (saved.value !== undefined) return closeDialog()
    if (isBusy.value || spans.value === undefined) return
    isBusy.value = true
    error.value = undefined
    const progress = (records: number) => {
      count.value = records
    }
    try {
      saved.value = await exportLines(client.value!, topics.join('+'), spans.value, { filter, signal, progress })
    } catch (thrown) {
      failed(thrown)
    }
    isBusy.value = false
  }
  const total = lengthOf(spans.value ?? [])
  const isLarge = total > maxRecords
  const since = from === '' || from === 'latest' ? '' : ` from ${from} on`
  const all = `${countOf(total, 'record')}${since}`
  const label = filter === '' ? `Save ${countOf(Math.min(total, maxRecords), 'record')}` : 'Save what matches'
  return (
    <Dialog
      title={`Export ${topics.join(' + ')}`}
      onSubmit={() => void save()}
      action={
        <button type="submit" class="button main" disabled={isBusy.value || total === 0}>
          {saved.value === undefined ? label : 'Done'}
        </button>
      }
    >
      {spans.value !== undefined && (
        <p>
          {filter === ''
            ? `${reader.missing.value.length > 0 ? '' : 'All '}${all}`
            : `Those of ${all} that match ${filter}`}
          , as lines of JSON.
          {isLarge && ` A file has up to ${exactText(maxRecords)}, the newest. This command prints all:`}
        </p>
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
      <Problem error={error.value} />
    </Dialog>
  )
}

/**
 * `queue add`.
 * Runs on: main. Touches: the client, stdin, stdout.
 */
import { isUtf8 } from 'node:buffer'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { jsonText } from '#core/base/text/safe-text.js'
import { bytes, type Client, type Codec, nullable, type Queue } from '#src/client/index.js'
import type { HeaderArgument } from '../arguments.js'
import type { Invocation } from '../environment.js'
import { countOf, notice, printLine } from '../output.js'
import { readRecords } from '../records/record-source.js'
import { withClient } from '../with-client.js'

export interface QueuePlace {
  readonly topic?: string
  readonly partitions?: number
}

export type Value = Uint8Array | string | null
/** Values and keys pass through as they are. */
const asItIs = nullable(bytes) as Codec<Value>

export function queueOf(client: Client, name: string, { topic, partitions }: QueuePlace): Queue<Value, Value> {
  return client.queue(name, { topic, partitions, value: asItIs, key: asItIs })
}

export interface AddJobsOptions extends QueuePlace {
  readonly key?: string
  readonly header?: readonly HeaderArgument[]
  readonly delay?: number
  readonly at?: Date
  readonly encoding?: string
}

/** Notices values that aren't JSON among those that look like it. */
class JsonWatch {
  private looksLikeJson = false
  private count = 0
  private badCount = 0
  private firstBad = 0
  private notUtf8Count = 0

  see(value: Value): void {
    const text = textOf(value)
    this.count++
    if (value instanceof Uint8Array && !isUtf8(value)) this.notUtf8Count++
    this.looksLikeJson ||= /^\s*[[{]/.test(text)
    try {
      JSON.parse(text)
    } catch {
      if (this.badCount++ === 0) this.firstBad = this.count
    }
  }

  report(invocation: Invocation): void {
    if (this.notUtf8Count > 0)
      notice(
        invocation,
        `added ${countOf(this.notUtf8Count, 'job')} without valid UTF-8; for text, name its --encoding`,
      )
    if (!this.looksLikeJson || this.badCount === 0) return
    const which = this.count === 1 ? '' : `, beginning with job ${this.firstBad}; each line is one job`
    notice(invocation, `added ${countOf(this.badCount, 'job')} without valid JSON${which}`)
    notice(invocation, 'workers that expect JSON make dead letters of such jobs')
  }
}

export function addJobs(
  invocation: Invocation,
  name: string,
  value: string | undefined,
  options: AddJobsOptions,
): Promise<void> {
  const { key, header: headers = [], delay, at, encoding } = options
  return withClient(invocation, async (client) => {
    const queue = queueOf(client, name, options)
    let adding: ReturnType<typeof queue.add>[] = []
    let [count, blankCount] = [0, 0]
    const watch = new JsonWatch()
    const add = (one: Value): undefined => {
      watch.see(one)
      adding.push(queue.add(one, { key, headers, delay, at }))
      adding.at(-1)!.catch(() => undefined)
    }
    // Jobs after a failed one may be stored, so their ids are printed too.
    const chunk = async (): Promise<void> => {
      const results = await Promise.allSettled(adding)
      adding = []
      for (const one of results)
        if (one.status === 'fulfilled') printLine(invocation.isJson ? jsonText(one.value) : one.value.id)
      const failed = results.flatMap((one, index) => (one.status === 'rejected' ? count + index + 1 : []))
      count += results.length
      if (failed.length === 0) return
      if (count > 1)
        notice(
          invocation,
          `${countOf(failed.length, 'job')} of the first ${count} failed, beginning with job ${failed[0]}`,
        )
      throw results.find((one) => one.status === 'rejected')!.reason as Error
    }
    if (value !== undefined) return add(value) ?? chunk().then(() => watch.report(invocation))
    if (process.stdin.isTTY) notice(invocation, 'type one job a line, and end with Ctrl-D')
    const source = {
      topic: name,
      format: 'lines',
      encoding,
      headers: [],
      nullIfEmpty: false,
      ignorePartition: false,
    } as const
    const record = ({ value: line }: { readonly value: Value }): undefined => {
      if (line?.length === 0) return void blankCount++
      if (count + adding.length === 0) refuseJsonOnManyLines(line)
      return add(line)
    }
    await readRecords(process.stdin, source, { record, chunk }).catch(async (error: unknown) => {
      // The lines before an unreadable one were added.
      await chunk()
      throw error
    })
    watch.report(invocation)
    if (blankCount > 0) notice(invocation, `left out ${countOf(blankCount, 'empty line')}`)
    if (count === 0) notice(invocation, 'added nothing, because the input has no jobs')
  })
}

/** Each line of such a document would be a broken job. */
function refuseJsonOnManyLines(firstLine: Value): void {
  const text = textOf(firstLine).trim()
  if (!/^[[{]$|^(\[\s*["{[]|\{\s*").*[[{,]$/.test(text)) return
  throw new StreamBusError('USAGE', 'the input is JSON on several lines, but each line is one job; nothing was added', {
    remedy: "Put each job on one line: pipe an array through `jq -c '.[]'`, and objects through `jq -c .`",
  })
}

function textOf(value: Value): string {
  return typeof value === 'string' ? value : new TextDecoder().decode(value ?? undefined)
}

/**
 * Decides where the filters of `consume` run. The broker does the work if it can. It refuses regular expressions that
 * RE2 lacks, such as `(?!...)` and `\1`, so this process tests those.
 * Runs on: main. Touches: the client.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import type { Client } from '#src/client/index.js'
import { type FilterOptions, filterText } from './filter-text.js'
import { bufferOf } from './value-format.js'

export type RecordTest = (record: RecordReader) => boolean

/** A record must pass both. Undefined passes all. */
export interface RecordFilter {
  readonly inBroker: string | undefined
  readonly here: RecordTest | undefined
}

/** A partition without a leader doesn't answer, and must not keep the others from being read. */
const askTimeoutMs = 5000

export async function recordFilterOf(
  client: Client,
  topic: string,
  options: FilterOptions & { readonly partition?: readonly number[] },
): Promise<RecordFilter> {
  const inBroker = filterText(options)
  const here = recordTest(options)
  if (here === undefined || !(await isRefused(client, topic, options.partition?.[0] ?? 0, inBroker))) {
    return { inBroker, here: undefined }
  }
  return { inBroker: filterText({ key: options.key, header: options.header }), here }
}

async function isRefused(
  client: Client,
  topic: string,
  partition: number,
  filter: string | undefined,
): Promise<boolean> {
  const signal = AbortSignal.timeout(askTimeoutMs)
  const consumer = client.consumer({ topic, partitions: [partition], from: 'latest', untilEnd: true, filter, signal })
  try {
    for await (const _ of consumer) break
    return false
  } catch (error) {
    // Other errors are reported by the actual read.
    return StreamBusError.is(error) && error.name === 'INVALID_FILTER'
  }
}

/** Returns a test for the regular expressions, or undefined if there are none. */
function recordTest({ keyRegex, grep, ignoreCase }: FilterOptions): RecordTest | undefined {
  const flags = ignoreCase ? 'iu' : 'u'
  const tests: RecordTest[] = []
  if (keyRegex !== undefined) {
    const regex = new RegExp(keyRegex, flags)
    tests.push(({ bytes, keyStart, keyEnd }) => matches(regex, bytes, keyStart, keyEnd))
  }
  if (grep !== undefined) {
    const regex = new RegExp(grep, flags)
    tests.push(({ bytes, valueStart, valueEnd }) => matches(regex, bytes, valueStart, valueEnd))
  }
  if (tests.length === 0) return undefined
  return (record) => {
    for (const test of tests) if (!test(record)) return false
    return true
  }
}

function matches(regex: RegExp, bytes: Uint8Array, start: number, end: number): boolean {
  return start >= 0 && regex.test(bufferOf(bytes, start, end).toString())
}

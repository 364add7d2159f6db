/**
 * Decides where the filters of `consume` run. The broker does the work if it can. It refuses regular expressions that
 * RE2 lacks, such as `(?!...)` and `\1`, so this process tests those.
 * Runs on: main. Touches: the client.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import type { Client } from '#src/client/index.js'
import { type FilterOptions, filterText, type HeaderFilter } from './filter-text.js'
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
  const header = options.header?.map(({ name }) => ({ name, value: undefined }))
  return { inBroker: filterText({ key: options.key, header }), here }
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

/**
 * Returns a test for the regular expressions and, for brokers before 0.10, the header values. Undefined if there are
 * none.
 */
export function recordTest({ keyRegex, header = [], grep, ignoreCase }: FilterOptions): RecordTest | undefined {
  const flags = ignoreCase ? 'iu' : 'u'
  const tests = header.filter(({ value }) => value !== undefined).map(headerTest)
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

function headerTest({ name, value = '' }: HeaderFilter): RecordTest {
  const wanted = Buffer.from(value)
  return ({ headers }) => {
    for (const header of headers)
      if (header.key === name && header.value !== null && wanted.equals(header.value)) return true
    return false
  }
}

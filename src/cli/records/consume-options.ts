/**
 * The options of `consume`, and the record format that they select.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { StartPoint } from '#src/client/index.js'
import type { FilterOptions } from './filter-text.js'
import type { ValueFormat } from './formats.js'
import { recordJsonWriter } from './record-json.js'
import { recordTemplate, type WriteRecord } from './record-template.js'
import { valueWriter } from './value-format.js'

export interface ConsumeOptions extends FilterOptions {
  readonly from?: StartPoint
  readonly last?: number
  readonly maxMessages?: number
  readonly untilEnd?: boolean
  readonly byTime?: boolean
  readonly partition?: readonly number[]
  readonly decode?: boolean
  readonly format?: string
  readonly keySeparator?: string
  readonly keyFormat: ValueFormat
  readonly valueFormat: ValueFormat
  readonly skipUnreadable?: boolean
  /** kafka-console-consumer's name for `skipUnreadable`. */
  readonly skipMessageOnError?: boolean
  readonly quiet?: boolean
  /** In a group, several commands share the partitions, and the broker stores the offsets. */
  readonly group?: string
}

/** Called before connecting, so that an invalid template is reported at once. */
export function writerOf(options: ConsumeOptions, isJson: boolean, isForTerminal: boolean): WriteRecord {
  const { keyFormat, valueFormat, keySeparator } = options
  if (isJson) refuseForms(options)
  if (isJson) return recordJsonWriter(valueFormat)
  const writeKey = valueWriter(keyFormat, isForTerminal)
  const writeValue = valueWriter(valueFormat, isForTerminal)
  if (options.format !== undefined) return recordTemplate(options.format, { writeKey, writeValue, isForTerminal })
  const separator = keySeparator === undefined ? undefined : Buffer.from(keySeparator)
  // A null prints as nothing.
  return (sink, _topic, _partition, { bytes, keyStart, keyEnd, valueStart, valueEnd }) => {
    if (separator !== undefined) {
      if (keyStart >= 0) writeKey(sink, bytes, keyStart, keyEnd)
      sink.append(separator)
    }
    if (valueStart >= 0) writeValue(sink, bytes, valueStart, valueEnd)
    sink.byte(0x0a)
  }
}

function refuseForms({ format, keySeparator }: ConsumeOptions): void {
  const option = format !== undefined ? '--format' : keySeparator !== undefined ? '--key-separator' : undefined
  if (option === undefined) return
  throw new StreamBusError('USAGE', `--json and ${option} both set the output format`, {
    remedy: 'Use one of them.',
  })
}

export function unreadableError(error: StreamBusError, resume = 'add --skip-unreadable'): StreamBusError {
  const { cause, name, message } = error
  const install = name === 'UNSUPPORTED_COMPRESSION_TYPE' && StreamBusError.is(cause) ? `${cause.remedy} ` : ''
  return new StreamBusError(name, message, { cause, retriable: false, remedy: `${install}To skip it: ${resume}` })
}

/**
 * Values that other tools write or read differently, translated into ours. See foreign-arguments.ts.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** For each option, returns the words that replace it and its value. */
export type OptionTranslations = Readonly<Record<string, (value: string) => readonly string[]>>

/** Kafka's tools read a time without a zone as UTC, and accept a zone without minutes. */
export function kafkaTime(text: string): string {
  const [, date, time = 'T00:00', zone = 'Z'] = /^(\d{4}-\d\d-\d\d)([T ][\d:.]+)?(Z|[+-][\d:]+)?$/.exec(text) ?? []
  if (date === undefined)
    throw usage(`--to-datetime is "${text}"`, 'Give a time such as 2026-11-23T10:00:00.000, in UTC.')
  return `${date}T${time.slice(1)}${zone.length === 3 ? `${zone}:00` : zone}`
}

/** Kafka moves an offset below the log start up to it. Our negative numbers count from the end. */
export function kafkaOffset(text: string): string {
  return /^-\d+$/.test(text) ? 'earliest' : text
}

/** Converts an ISO 8601 duration to the time that long ago. */
export function kafkaDuration(text: string): string {
  const parts = /^P(?=.*\d)(\d+D)?(?:T(\d+H)?(\d+M)?(\d+(?:\.\d+)?S)?)?$/i.exec(text)
  if (parts === null) throw usage(`--by-duration is "${text}"`, 'Give a duration such as PT1H or P2DT30M.')
  return `-${parts.slice(1).join('').toLowerCase()}`
}

/** `orders:0,1` names partitions too. */
function topicWithPartitions(text: string): string[] {
  const [topic = text, partitions] = text.split(/:(.*)/s, 2)
  return partitions === undefined ? ['--topic', topic] : ['--topic', topic, '--partition', partitions]
}

export const groupTopics: OptionTranslations = {
  '--topic': topicWithPartitions,
  '--topics': topicWithPartitions,
  '-t': topicWithPartitions,
}

/** rpk tells seconds, milliseconds and nanoseconds since 1970 apart by their digits. */
function rpkTime(digits: string): string | undefined {
  if (!/^(\d{10}|\d{13}|\d{19})$/.test(digits)) return undefined
  return new Date(Number(digits.padEnd(13, '0').slice(0, 13))).toISOString()
}

export const rpkSeek: OptionTranslations = {
  ...groupTopics,
  '--to': (text) => ['--to', text === 'start' ? 'earliest' : (rpkTime(text) ?? text)],
}

/** `10:20` is a range of offsets in rpk, and an offset of partition 10 here. */
export function rpkOffset(text: string): string {
  if (/^\d+:\d+$/.test(text)) {
    const [first, end] = text.split(':')
    throw usage(
      `the offset "${text}" could be a range, or a partition with its offset`,
      `For the range, use consume --from ${first} with --max-messages. ` +
        `For partition ${first}, use consume --from ${first}:${end}.`,
    )
  }
  if (text === 'start' || text === 'oldest') return 'earliest'
  if (text === 'newest') return 'latest'
  return text.startsWith('@') ? (rpkTime(text.slice(1)) ?? text) : text
}

export const rpkConsume: OptionTranslations = { '-o': (text) => ['-o', rpkOffset(text)] }

/** rpk's -k is the key, and ours the separator. A letter or digit makes it a key. */
export const rpkProduce: OptionTranslations = {
  '-k': (text) => [/^[^\\]*[\p{L}\p{N}]/u.test(text) ? '--key' : '-k', text],
}

/**
 * Returns the arguments with these options translated. Throws USAGE if one is repeated, since only its last value would
 * count.
 */
export function translated(argv: readonly string[], options: OptionTranslations): string[] {
  const words: string[] = []
  const seen = new Set<OptionTranslations[string]>()
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at]!
    if (word === '--') return [...words, ...argv.slice(at)]
    const [flag = word, attached] = word.split(/=(.*)/s, 2)
    const translate = Object.hasOwn(options, flag) ? options[flag] : undefined
    const value = translate === undefined ? undefined : (attached ?? argv[++at])
    if (translate === undefined || value === undefined) words.push(word)
    else if (seen.has(translate)) throw usage(`${flag} is given twice`, 'Run the command once for each value.')
    else {
      seen.add(translate)
      words.push(...translate(value))
    }
  }
  return words
}

function usage(message: string, remedy: string): StreamBusError {
  return new StreamBusError('USAGE', message, { remedy })
}

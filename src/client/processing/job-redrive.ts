/**
 * Sends the dead letters of a queue back: opens their jobs again, and then marks the letters as sent.
 * Runs on: main thread of clients, browsers. Touches: the connection, the producer that it is given.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api, readRedriveJobsResponse, writeRedriveJobsRequest } from '#core/wire/protocol/codecs.generated.js'
import { deadLetterPrefix, kafkaLetterPrefix } from '#core/wire/protocol/dead-letter-headers.js'
import { call } from '../call.js'
import type { Connection } from '../connection.js'
import type { Producer } from '../producer.js'
import type { DeadLetter, SendBackOptions } from './dead-letter-reader.js'
import { againHeader } from './dead-letters.js'

/** A mark names its letter's offset, because the job may fail again and get a new letter before the mark is stored. */
export const coversHeader = `${deadLetterPrefix}again-offset`

const redriveJobs = call(Api.RedriveJobs, writeRedriveJobsRequest, readRedriveJobsResponse)

export function isOfQueue({ record, group }: DeadLetter): boolean {
  const named = record.header(`${kafkaLetterPrefix}group`)
  return named !== undefined && new TextDecoder().decode(named) === group
}

/** The letters must have one group and one original topic. */
export async function reopenJobs(
  connection: Connection,
  producer: Producer,
  letters: readonly DeadLetter[],
  { onDone, onMissing, toTopic, signal }: SendBackOptions,
): Promise<void> {
  if (letters.length === 0) return
  const { group, topic } = letters[0]!
  const jobs = letters.map(({ partition, offset, record }) => {
    const timestampMs = Number(new TextDecoder().decode(record.header(`${deadLetterPrefix}timestamp-ms`)))
    return { partition, offset, timestampMs }
  })
  const { outcomes } = await connection.request(redriveJobs({ group, topic, jobs }), { signal })
  const finish = async (letter: DeadLetter, index: number): Promise<void> => {
    const { record } = letter
    if (outcomes[index] === 'full') return
    if (outcomes[index] === 'missing') {
      // A letter without its record has nothing to add.
      if (toTopic !== true || (record.key === null && record.value === null)) return onMissing?.(letter)
      const headers = record.headers.filter(
        ({ key }) => !key.startsWith(deadLetterPrefix) && !key.startsWith(kafkaLetterPrefix),
      )
      await producer.send({ topic, key: record.key, value: record.value, headers })
    }
    const headers = [
      ...record.headers,
      { key: againHeader, value: group },
      { key: coversHeader, value: String(record.offset) },
    ]
    await producer.send({
      topic: record.topic,
      partition: record.partition,
      key: record.key,
      value: record.value,
      headers,
    })
    onDone(letter)
  }
  await Promise.all(letters.map(finish))
  if (!outcomes.includes('full')) return
  throw new StreamBusError('GROUP_MAX_SIZE_REACHED', `queue ${group} has no space for more of its dead letters now`, {
    remedy: 'Let its workers finish some jobs, and send the rest back then.',
  })
}

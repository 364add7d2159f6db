/**
 * Turns the rows of an outbox table, and logical messages, into records.
 * Runs on: main. Touches: nothing.
 */
import type { ProducerRecord } from '#src/client/index.js'
import type { Task } from '../connector.js'
import { topicNameOf } from './catalog.js'
import type { Column, Row } from './pgoutput.js'
import type { Format } from './table-format.js'

const byteaTypeId = 17

export function missingOutboxColumn(columns: readonly { readonly name: string }[]): string | undefined {
  return ['aggregatetype', 'aggregateid', 'payload'].find((wanted) => !columns.some(({ name }) => name === wanted))
}

/** The prefix keeps users of the database out of all other topics. */
export function outboxTopicOf({ settings }: Task, type: string | null | undefined): string {
  return topicNameOf(`${settings['outbox.topic.prefix']}.${type || 'unknown'}`)
}

export function outboxFormat(task: Task, columns: readonly Column[]): Format {
  const indexOf = (wanted: string): number => columns.findIndex(({ name }) => name === wanted)
  const [type, key, payload] = [indexOf('aggregatetype'), indexOf('aggregateid'), indexOf('payload')]
  const headerColumns = ['id', 'type'].map(indexOf).filter((index) => index >= 0)
  const valueOf = (row: Row, index: number): string | Buffer | null => {
    const text = row[index] ?? null
    return text !== null && columns[index]!.typeId === byteaTypeId ? Buffer.from(text.slice(2), 'hex') : text
  }
  return {
    recordsOf(before: Row | undefined, after: Row | undefined): ProducerRecord[] {
      if (before !== undefined || after === undefined) return []
      const headers = headerColumns.map((index) => [columns[index]!.name, valueOf(after, index)] as const)
      return [
        { topic: outboxTopicOf(task, after[type]), key: valueOf(after, key), value: valueOf(after, payload), headers },
      ]
    },
  }
}

export function isOutboxMessage({ settings }: Task, prefix: string): boolean {
  return settings['outbox.messages'] !== '' && prefix.split(':', 1)[0] === settings['outbox.messages']
}

/** The prefix is NAME:TYPE:KEY, or NAME:TYPE. */
export function messageRecordOf(task: Task, prefix: string, content: Buffer): ProducerRecord {
  const [, type, ...key] = prefix.split(':')
  return { topic: outboxTopicOf(task, type), key: key.length === 0 ? null : key.join(':'), value: content }
}

/**
 * Replays a topic by key, and compares it with what SELECT shows. It shares no code with the connector.
 * Runs on: the test process. Touches: a topic and a table, which it only reads.
 */
import type { Client } from '#src/index.js'

type Row = Record<string, string | null>
export type Query = (sql: string) => Promise<Record<string, any>[]>

export interface Replay {
  /** Undefined if the two are equal. */
  readonly difference: string | undefined
  /** The first record that doesn't follow from those before it, such as a second insert of one key. */
  readonly disorder: string | undefined
}

/** Numbers become text, with all their digits. */
const parse = (text: string) =>
  JSON.parse(text.replace(/"(?:[^"\\]|\\.)*"|-?\d+/g, (token) => (token[0] === '"' ? token : `"${token}"`)))

/** What the guide says of each type, in SQL. */
function expressionOf({ name, type, unit }: Record<string, string>): string {
  if (type === 'timestamp') return `round(extract(epoch FROM ${name}) * ${unit})::text`
  return type === 'inet' ? `host(${name})` : `${name}::text`
}

export async function replay(
  client: Client,
  topic: string,
  query: Query,
  table: string,
  publication: string,
): Promise<Replay> {
  const columns = await query(`SELECT attname AS name, typname AS type,
      CASE WHEN atttypmod BETWEEN 0 AND 3 THEN 1000 ELSE 1000000 END AS unit
    FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
    WHERE attrelid = '${table}'::regclass AND attnum > 0 AND NOT attisdropped
      AND (attgenerated = '' OR attgenerated = 's'
      AND EXISTS (SELECT FROM pg_publication p WHERE pubname = '${publication}' AND to_json(p) ->> 'pubgencols' = 's'))
    ORDER BY attnum`)
  const textOf = (row: Row): string => JSON.stringify(columns.map(({ name }) => row[name] ?? null))
  const selected = await query(`SELECT ARRAY[${columns.map(expressionOf)}] AS row FROM ${table}`)
  const { rows, counted, disorder } = await replayed(client, topic)
  const balance = new Map<string, number>()
  const add = (text: string, count: number) => balance.set(text, (balance.get(text) ?? 0) + count)
  for (const { row } of selected) add(JSON.stringify(row), -1)
  for (const { row } of rows.values()) add(textOf(row), 1)
  for (const { row, count } of counted) add(textOf(row), count)
  const unequal = [...balance].filter(([, count]) => count !== 0)
  const shown = unequal
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .slice(0, 4)
    .map(([text, count]) => `${count > 0 ? 'topic' : 'table'} ${text.replace(/(\w{12})\w{100,}/g, '$1...')}`)
  return { difference: unequal.length === 0 ? undefined : `${unequal.length} rows:\n  ${shown.join('\n  ')}`, disorder }
}

async function replayed(client: Client, topic: string) {
  const rows = new Map<string, { row: Row; table: string }>()
  /** Keys that a row has moved to. Their insert is left out if the row is gone before its large values are read. */
  const announced = new Set<string>()
  let counted: { row: Row; count: number; table: string }[] = []
  let disorder: string | undefined
  for await (const record of client.consumer({ topic, from: 'earliest', untilEnd: true }).records()) {
    const [key, text] = [record.keyText(), record.text()]
    if (text === null) {
      if (rows.has(key!)) disorder ??= `a tombstone without a deletion of ${key}`
      continue
    }
    const { op, before, after, source } = parse(text)
    const { table } = source
    if (op === 't') {
      for (const [one, entry] of rows) if (entry.table === table) rows.delete(one)
      counted = counted.filter((entry) => entry.table !== table)
    } else if (key === null) {
      if (before) counted.push({ row: before, count: -1, table })
      if (after) counted.push({ row: after, count: 1, table })
    } else {
      const isKnown = rows.has(key) || (announced.delete(key) && op !== 'c' && op !== 'r')
      if (isKnown !== (op === 'u' || op === 'd')) disorder ??= `${op} of ${key} at offset ${record.offset}`
      const newKey = record.header('__debezium.newkey')
      if (newKey) announced.add(Buffer.from(newKey).toString())
      if (after) rows.set(key, { row: after, table })
      else rows.delete(key)
    }
  }
  return { rows, counted, disorder }
}

/**
 * Sends DescribeRows and ChangeRows, for the command line, the operator and the console.
 * Runs on: main, browsers. Touches: the client's connection.
 */
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TableName } from '#core/cluster/metadata/rows.js'
import type * as documents from '#core/frontend/access/row-documents.js'
import { Api, readDescribeRowsResponse, writeDescribeRowsRequest } from '#core/wire/protocol/codecs.generated.js'
import type { Client } from './client.js'

type Connected = Pick<Client, 'connection'>

export function describePage<Table extends TableName>(
  client: Connected,
  query: documents.RowQuery<Table>,
): Promise<documents.RowPage<Table>> {
  return send(client, Api.DescribeRows, query)
}

/** Returns the matching rows of all pages. */
export async function describeRows<Table extends TableName>(
  client: Connected,
  table: Table,
  filter?: documents.RowFilter,
): Promise<documents.ViewOf<Table>[]> {
  const rows: documents.ViewOf<Table>[] = []
  let after: string | undefined
  do {
    const page = await describePage(client, { table, filter, after, limit: 1000 })
    rows.push(...page.items)
    after = page.next
  } while (after !== undefined)
  return rows
}

export function explainRight(
  client: Connected,
  explain: documents.RightQuestion,
): Promise<{ readonly answers: readonly documents.RightAnswer[] }> {
  return send(client, Api.DescribeRows, { explain })
}

/** Applies all changes or none. */
export function sendChanges(
  client: Connected,
  changes: readonly documents.RequestedEdit[],
): Promise<documents.RowsChanged> {
  return send(client, Api.ChangeRows, { changes })
}

export function warningsIn({ warnings, unconfirmed }: documents.RowsChanged): string[] {
  const late = unconfirmed.map(
    ({ brokerId, reason }) =>
      `broker ${brokerId} hasn't confirmed the change (${reason}); it uses the old rules until it catches up`,
  )
  return [...warnings, ...late]
}

/** Both messages have the same fields. */
async function send<Answer>({ connection }: Connected, api: number, document: object): Promise<Answer> {
  const write = (writer: ByteWriter): void => writeDescribeRowsRequest(writer, { json: JSON.stringify(document) })
  const call = { api, write, read: readDescribeRowsResponse, isRepeatable: api === Api.DescribeRows }
  try {
    return JSON.parse(decodeUtf8((await connection.request(call, {})).json))
  } catch (error) {
    if (!StreamBusError.is(error) || error.name !== 'INVALID_REQUEST') throw error
    // The generic remedy is meant for authors of clients. The broker's own follows the message's first sentence.
    const [, what = error.message, remedy = ''] = /^(.*)\. ([A-Z].*\.)$/.exec(error.message) ?? []
    throw new StreamBusError(error.name, what, { remedy })
  }
}

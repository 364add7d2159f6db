/**
 * What the routes for users, ACLs, quotas and settings share.
 * Runs on: front-end threads. Touches: the metadata through the operations.
 */
import type { TableName } from '#core/cluster/metadata/rows.js'
import { tableRights } from '../../access/row-admin.js'
import type { RequestedEdit, RowPage, RowQuery, RowsChanged } from '../../access/row-documents.js'
import { pageFields, search } from '../../access/row-schemas.js'
import { changeRows, describeRows } from '../../operations/rows.js'
import type { Call } from '../call.js'
import type { OwnRight, Route, Schema } from '../route.js'
import { runJson } from '../run-operation.js'
import { arrayOf, integer, json, nextPage, objectOf, text } from '../../validation/schemas.js'

export const outcomeFields = {
  changed: integer('How many rows differ from before.'),
  unconfirmed: arrayOf(
    objectOf({ brokerId: integer('Its id.'), reason: text('Such as `down`.') }),
    'The brokers that may use the old rules until they catch up.',
  ),
  warnings: arrayOf({ type: 'string' }, 'Why the change may do less than you expect.'),
}
export const outcome = json('The change is stored.', objectOf(outcomeFields))

export function rightTo(use: 'describe' | 'change', table: TableName): OwnRight {
  const message = use === 'describe' ? 'DescribeRows' : 'ChangeRows'
  return {
    text: `\`${tableRights[table][use]}\` the cluster, as an admin or by an ACL`,
    check: (call) => call.services.rowAdmin.requireRight(call, table, use, message),
  }
}

export function findRows<Table extends TableName>(call: Call, query: RowQuery<Table>): Promise<RowPage<Table>> {
  return runJson(call, describeRows, { ...query }) as Promise<RowPage<Table>>
}

/** Answers with the outcome, and with the new token if there is one. */
export async function answerChange(call: Call, changes: readonly RequestedEdit[], status = 200): Promise<void> {
  const { tokens, ...rest } = (await runJson(call, changeRows, { changes })) as RowsChanged
  call.json(status, { ...tokens[0], ...rest }, { 'cache-control': 'no-store' })
}

/** Returns the parts of a route that lists a table. */
export function listing(
  table: TableName,
  item: Schema,
  filters: Route['query'] = {},
): Omit<Route, 'name' | 'section' | 'path' | 'summary'> {
  const page = objectOf({ items: arrayOf(item, 'The rows.'), total: integer('How many match.'), next: nextPage })
  return {
    method: 'GET',
    right: rightTo('describe', table),
    query: { ...filters, search, ...pageFields },
    answers: { 200: json('One page.', page) },
    errors: [],
    async handle(call) {
      const { after = '', limit, ...filter } = call.query
      const found = await findRows(call, { table, filter, after: String(after), limit: Number(limit) })
      call.json(200, { ...found, next: found.next ?? null })
    },
  }
}

/**
 * The messages that list and change users, ACLs, quotas and settings. The right depends on the table.
 * Runs on: main. Touches: the metadata through RowService.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { tableRights } from '../access/row-admin.js'
import { invalid } from '../validation/problem.js'
import type { Caller } from '../requests/caller.js'
import type { FrontEndServices } from '../front-end-services.js'
import { document, integer, type JsonRules, optional, text } from '../requests/json-rules.js'
import type { JsonForm, Operation } from './operation.js'

export const describeRows: Operation<codecs.DescribeRowsRequest, codecs.DescribeRowsResponse> = {
  name: 'DescribeRows',
  read: codecs.readDescribeRowsRequest,
  write: codecs.writeDescribeRowsResponse,
  json: jsonFormOf({
    table: optional(text),
    filter: optional(document),
    after: optional(text),
    limit: optional(integer(1)),
    explain: optional(document),
  }),
  run: (services, caller, { json }) => serve(services, caller, 'describe', json),
}

export const changeRows: Operation<codecs.ChangeRowsRequest, codecs.ChangeRowsResponse> = {
  name: 'ChangeRows',
  read: codecs.readChangeRowsRequest,
  write: codecs.writeChangeRowsResponse,
  json: jsonFormOf({ changes: document }),
  run: (services, caller, { json }) => serve(services, caller, 'change', json),
}

function serve(services: FrontEndServices, caller: Caller, use: 'describe' | 'change', json: string) {
  const { admission, context, rowAdmin } = services
  const message = use === 'describe' ? 'DescribeRows' : 'ChangeRows'
  // A caller with no right to any table is refused before its document is read.
  if (![tableRights.quotas, tableRights.users].some((rights) => caller.principal.mayAdminister(rights[use]))) {
    const isOfConfigs = /"table":\s*"(quotas|settings)"/.test(json.slice(0, 1000))
    rowAdmin.requireRight(caller, isOfConfigs ? 'quotas' : 'users', use, message)
  }
  admission.capacity.enforce(caller, message)
  const request = documentOf(json)
  return context
    .loadRows()
    .then(async (rows) => ({ json: encodeUtf8(JSON.stringify(await rows[use](caller, request))) }))
}

function documentOf(json: string): object {
  // A token that was pasted into the wrong place would be stored, logged or quoted.
  if (/(?<![\w-])sbt_[\w-]{43}(?![\w-])/.test(json)) {
    throw invalid("the request contains a token. Give a user's name, or the id of a token, instead.")
  }
  try {
    return Object(JSON.parse(json))
  } catch {
    throw invalid("the request isn't JSON. See docs/reference/protocol-json.md for its form.")
  }
}

function jsonFormOf(rules: JsonRules): JsonForm<{ json: string }, { json: Uint8Array }> {
  return {
    rules,
    read: (fields) => ({ json: JSON.stringify({ ...fields, id: undefined, op: undefined }) }),
    write: ({ json }) => JSON.parse(decodeUtf8(json)),
  }
}

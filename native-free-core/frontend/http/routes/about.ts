/**
 * The routes by which the API describes itself. They hold nothing about this broker's data, and need no token.
 * Runs on: front-end threads. Touches: nothing.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { errorRows } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { openApiOf } from '../openapi.js'
import { shown } from '../../validation/problem.js'
import type { Route } from '../route.js'
import { json } from '../../validation/schemas.js'

const common = { section: 'About the API', method: 'GET', right: 'public', errors: [] } as const

export function aboutRoutes(allRoutes: () => readonly Route[]): Route[] {
  let document: Uint8Array | undefined
  return [
    {
      ...common,
      name: 'getOpenApi',
      path: '/v1/openapi.json',
      summary: 'Get the OpenAPI document',
      answers: { 200: json('OpenAPI 3.1.', { type: 'object' }) },
      handle(call) {
        document ??= encodeUtf8(`${JSON.stringify(openApiOf(allRoutes()))}\n`)
        call.answer(200, { 'content-type': 'application/json' }, document)
      },
    },
    {
      ...common,
      name: 'describeError',
      path: '/v1/errors/{name}',
      summary: 'Explain an error',
      description: 'The `type` of every problem points here.',
      answers: { 200: json('Its code, status, meaning and remedy.', { type: 'object' }) },
      handle(call) {
        const { name } = call.params
        const found = Object.entries(errorRows).find(([known]) => known === name)
        if (found === undefined) throw new StreamBusError('UNKNOWN_ROUTE', `there is no error ${shown(name)}`)
        call.json(200, { name, ...found[1] })
      },
    },
  ]
}

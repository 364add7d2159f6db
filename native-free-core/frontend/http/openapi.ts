/**
 * The table of routes as an OpenAPI 3.1 document.
 * Runs on: front-end threads, the documentation tool. Touches: nothing.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { rowOf } from '../auth/authorize.js'
import { problemType } from '../validation/problem.js'
import { parameterPattern } from './route-finder.js'
import type { AnswerRow, Route } from './route.js'
import { arrayOf, flag, integer, objectOf, text } from '../validation/schemas.js'

const string = { type: 'string' }
const problemContent = { [problemType]: { schema: { $ref: '#/components/schemas/Problem' } } }
const problemFields = {
  type: text('The path that explains this kind of error.'),
  title: text('What this kind of error means.'),
  status: integer('The HTTP status.'),
  detail: text('What went wrong in this request.'),
  name: text("The error's name, for programs."),
  code: integer("The error's code."),
  remedy: text('What to do about it.'),
  retriable: flag('The same request may succeed later.'),
}
const brokers = arrayOf(text('HOST:PORT'), 'Only from a broker without a majority: the brokers to try instead.')
const mayBeStored = flag('Only from a failed write: some or all of it may be stored, by this or an earlier attempt.')
const problem = objectOf({ ...problemFields, brokers, mayBeStored }, Object.keys(problemFields))

export function openApiOf(routes: readonly Route[]): object {
  const paths: Record<string, Record<string, object>> = {}
  for (const route of routes) {
    const path = route.path.replace(parameterPattern, '{$1}')
    paths[path] = { ...paths[path], [route.method.toLowerCase()]: operationOf(route) }
  }
  return {
    openapi: '3.1.0',
    info: { title: 'StreamBus', version: '1', license: { name: 'Apache 2.0', identifier: 'Apache-2.0' } },
    servers: [{ url: '/' }],
    // A broker without tokens asks for none.
    security: [{ token: [] }, {}],
    tags: Array.from(new Set(routes.map(({ section }) => section)), (name) => ({ name })),
    paths,
    components: { schemas: { Problem: problem }, securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
  }
}

export function rightSentenceOf({ right }: Route): string {
  if (right === 'public') return 'Needs no token.'
  if (typeof right !== 'string') return `Needs the right to ${right.text}.`
  const { operation, resource } = rowOf(right)
  return `Needs the right \`${operation}\` on the ${resource}.`
}

function operationOf(route: Route): object {
  return {
    operationId: route.name,
    tags: [route.section],
    summary: route.summary,
    description: `${route.description ?? ''} ${rightSentenceOf(route)}`.trim(),
    security: route.right === 'public' ? [] : undefined,
    parameters: parametersOf(route),
    requestBody: route.body && { content: { '*/*': {} }, ...messageOf(route.body) },
    responses: responsesOf(route),
  }
}

function parametersOf({ path, query = {}, headers = {} }: Route): object[] {
  return [
    ...Array.from(path.matchAll(parameterPattern), ([, name, rest]) => {
      return {
        name,
        in: 'path',
        required: true,
        schema: string,
        description: rest ? 'May contain slashes.' : undefined,
      }
    }),
    ...Object.entries(query).map(([name, { description, ...schema }]) => ({ name, in: 'query', description, schema })),
    ...Object.entries(headers).map(([name, description]) => ({ name, in: 'header', description, schema: string })),
  ]
}

function responsesOf({ answers, errors }: Route): object {
  const responses = mapValues(answers, messageOf)
  for (const status of new Set(errors.map((name) => errorTable[name].http))) {
    const description = errors.filter((name) => errorTable[name].http === status).join(', ')
    responses[status] = { description, content: problemContent, ...responses[status] }
  }
  return { ...responses, default: { description: 'Any other error.', content: problemContent } }
}

function messageOf({ description, content, headers }: AnswerRow): object {
  return {
    description,
    ...(content && { content: mapValues(content, (schema) => ({ schema })) }),
    ...(headers && { headers: mapValues(headers, (about) => ({ description: about, schema: string })) }),
  }
}

function mapValues<From>(values: Readonly<Record<string, From>>, map: (value: From) => object): Record<string, object> {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, map(value)]))
}

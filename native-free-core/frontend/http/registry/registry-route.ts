/**
 * Makes a route of the HTTP API from a row of the registry's table.
 * Runs on: main. Touches: the registry, which the first request loads.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { isObject, type JsonObject } from '#core/wire/schemas/schema-json.js'
import { refusal, type Right, rowOf } from '../../auth/authorize.js'
import type { Call } from '../call.js'
import { jsonIn } from '../../validation/fields.js'
import { invalid, shown } from '../../validation/problem.js'
import type { Field, Method, Route } from '../route.js'
import { RegistryCall, subjectOf } from './registry-call.js'
import { registryType } from '../../schemas/registry-error.js'

const flag = (description: string): Field => ({ type: 'string', description: `\`true\`: ${description}` })

const fields = {
  deleted: flag('include what is soft deleted.'),
  deletedOnly: flag('only what is soft deleted.'),
  deleted_only: flag("the same, as Python's client spells it."),
  latestOnly: flag('only the latest version of each subject.'),
  permanent: flag('delete for good what is soft deleted.'),
  defaultToGlobal: flag("fall back on the registry's own setting."),
  force: flag('allow IMPORT although there are schemas.'),
  normalize: flag('accepted, because schemas are always compared in their normal form.'),
  verbose: flag("give `messages` to Confluent's Java client too."),
  format: { type: 'string', description: "`serialized`: a Protobuf schema's descriptor in base64." },
  subjectPrefix: { type: 'string', description: 'Only subjects that begin with this.' },
  search: { type: 'string', description: 'Only subjects that contain this, in upper or lower case.' },
  from: { type: 'string', description: 'The version to compare with. The default is the one before.' },
  offset: { type: 'integer', minimum: 0, description: 'How many to skip.' },
  limit: { type: 'integer', description: 'How many to return at most.' },
} satisfies Record<string, Field>

export interface RouteRow {
  /** The audit log has it with a capital letter. */
  readonly name: string
  readonly request: `${Method} /${string}`
  readonly summary: string
  /** On the subject's topic, or else on the cluster. The default is `describe`, of any topic if there is no subject. */
  readonly right?: Right['operation']
  readonly query?: readonly (keyof typeof fields)[]
  readonly body?: string
  /** A string is sent as it is. */
  answer(request: RegistryCall): unknown
}

export function registryRoute(row: RouteRow): Route {
  const { name, request, summary, right = 'describe', query = [], body } = row
  // The type of `request` has this form.
  const [method, path] = request.split(' ') as [Method, string]
  const text = `${right} ${path.includes('{subject}') ? "the subject's topic" : 'the cluster'}`
  const isList = right === 'describe' && !path.includes('{subject}')
  return {
    name,
    section: 'Schemas',
    method,
    path: `/v1/registry${path === '/' ? '' : path}`,
    summary,
    right: isList ? 'ListTopics' : { text, check: refuseTickets },
    query: Object.fromEntries(query.map((one) => [one, fields[one]])),
    ignoresUnknownQuery: method === 'GET' || (method === 'POST' && right !== 'write') || 'ifOff',
    ...(body !== undefined && { body: { description: body, content: { [registryType]: { type: 'object' } } } }),
    answers: {
      200: {
        description: "As in Confluent's API. Errors have `error_code` and `message`.",
        content: { [registryType]: {} },
      },
    },
    errors: [],
    handle: (call) => serve(call, row),
  }
}

function refuseTickets({ principal }: Call): void {
  if (principal.ticket !== undefined) throw refusal(principal, rowOf('ClusterStatus'), '')
}

async function serve(call: Call, row: RouteRow): Promise<void> {
  const { name, right = 'describe' } = row
  const registry = await call.services.context.loadRegistry()
  const subject = call.params['subject'] === undefined ? '' : subjectOf(call.params['subject'])
  const action = { name: name[0]!.toUpperCase() + name.slice(1), subject, right }
  if (subject !== '' || right !== 'describe') registry.requireRight(call, action)
  // Escapes can double a schema's size.
  const bytes = row.body === undefined ? undefined : await call.body(2 * schemaLimits.schemaBytes)
  const request = new RegistryCall(call, registry, action, bytes === undefined ? {} : bodyOf(call, bytes))
  const answer = await registry.holding(call.account, bytes?.length ?? 0, async () => row.answer(request))
  call.answer(
    200,
    { 'content-type': registryType },
    typeof answer === 'string' ? answer : `${JSON.stringify(answer)}\n`,
  )
}

function bodyOf(call: Call, bytes: Uint8Array): JsonObject {
  const body = jsonIn(call, bytes, {})
  if (isObject(body)) return body
  throw invalid(`the body is ${shown(body)}; expected an object`)
}

/**
 * Runs an operation of the protocol for a request, with its rights, limits and audit entries.
 * Runs on: front-end threads. Touches: what the operation touches.
 */
import type { JsonFields } from '../requests/json-rules.js'
import type { Operation } from '../operations/operation.js'
import type { Call } from './call.js'
import { invalid, shown } from '../validation/problem.js'
import { requestEnded } from './request-body.js'

export async function run<Request, Response>(
  call: Call,
  operation: Operation<Request, Response>,
  request: Request,
): Promise<Response> {
  if (call.isClosed) throw requestEnded()
  const response = operation.run(call.services, call, request)
  call.services.context.router.flushShards()
  return response
}

/** Like `run`, with the fields and the answer of the JSON subprotocol. */
export async function runJson<Request, Response>(
  call: Call,
  operation: Operation<Request, Response>,
  fields: JsonFields,
): Promise<object> {
  const form = operation.json!
  for (const [name, rule] of Object.entries(form.rules)) {
    if (rule.matches(fields[name]) || (rule.isOptional === true && fields[name] === undefined)) continue
    throw invalid(`${name} is ${shown(fields[name])}; expected ${rule.expected}`)
  }
  return form.write(await run(call, operation, form.read(fields, call.services, call)), fields, call)
}

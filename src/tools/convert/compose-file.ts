/**
 * Finds the environment of each service in a Compose file.
 * Runs on: main. Touches: the env files that it names, through `read`.
 */
import { dirname, resolve } from 'node:path'
import { LineCounter, parseDocument } from 'yaml'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type Variables, variablesIn } from './env-file.js'

export interface ComposeService {
  readonly name: string
  readonly variables: Variables
  /** Why some of its variables are missing. */
  readonly problem: StreamBusError | undefined
}

/** Throws USAGE. */
export type ReadFile = (path: string) => string
type Fields = Readonly<Record<string, unknown>>

const resolveHint = 'Let Compose resolve it, and convert the result: docker compose config > resolved.yaml'
const fieldsOf = (value: unknown): Fields => Object(value) as Fields

export function composeServices(text: string, file: string, read: ReadFile): ComposeService[] {
  const lineCounter = new LineCounter()
  // With this schema every value stays text, as it does in an environment.
  const document = parseDocument(text, { schema: 'failsafe', merge: true, uniqueKeys: false, lineCounter })
  const [error] = document.errors
  if (error !== undefined) {
    // The parser's message quotes the line, which may hold a secret.
    const what = `${file}:${lineCounter.linePos(error.pos[0]).line}: this is not the YAML of a Compose file`
    throw new StreamBusError('USAGE', `${what} (${error.code})`, { remedy: 'Check it with `docker compose config`.' })
  }
  const root = fieldsOf(document.toJS({ maxAliasCount: 10_000 }))
  // Version 1 of the format has its services at the top.
  return Object.entries(fieldsOf(root['services'] ?? root)).map(([name, service]) =>
    serviceOf(name, fieldsOf(service), file, read),
  )
}

function serviceOf(name: string, service: Fields, file: string, read: ReadFile): ComposeService {
  const variables: Variables = new Map()
  let problem: StreamBusError | undefined
  if (service['extends'] !== undefined) {
    problem = new StreamBusError('USAGE', `${file}: the service ${name} extends another`, { remedy: resolveHint })
  }
  for (const entry of [service['env_file'] ?? []].flat()) {
    const { path = entry, required } = fieldsOf(entry)
    try {
      for (const [key, value] of variablesIn(read(resolve(dirname(file), String(path))))) variables.set(key, value)
    } catch (error) {
      const what = `${file}: the env_file of the service ${name} is missing: ${StreamBusError.from(error).message}`
      if (required !== 'false') problem ??= new StreamBusError('USAGE', what, { remedy: 'Put it in its place.' })
    }
  }
  const { environment } = service
  const pairs = Array.isArray(environment)
    ? environment.map((item) => String(item).split(/=(.*)/s))
    : Object.entries(fieldsOf(environment))
  // A name without a value takes it from the shell.
  for (const [key = '', value] of pairs) variables.set(key, typeof value === 'string' ? value.trim() : `\${${key}}`)
  return { name, variables, problem }
}

/**
 * Loads the schema that `produce` writes values for: the latest version of TOPIC-value.
 * Runs on: main. Touches: the registry.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client } from '#src/client/index.js'
import { subjectEncoder } from '#src/client/schemas/encode/subject-encoder.js'
import type { ValueEncoder } from '#src/client/schemas/encode/value-encoder.js'
import { registryOfClient } from '#src/client/schemas/registry-http.js'
import { type RegisteredVersion, subjectPath } from '#src/tools/registry/registry-http.js'
import type { Invocation } from '../environment.js'
import { ownRegistry } from '../schemas/own-registry.js'

export interface SchemaWish {
  readonly topic: string
  /** True for --encode. Otherwise the topic needs the schema for the cells of CSV. */
  readonly isAsked: boolean
  /** Whether the topic takes JSON that names no schema. */
  readonly takesPlainJson: boolean
  readonly message: string | undefined
}

/** The encoder throws INVALID_RECORD. */
export async function loadEncoder(invocation: Invocation, client: Client, wish: SchemaWish): Promise<ValueEncoder> {
  const subject = `${wish.topic}-value`
  const registry = await ownRegistry(invocation)
  const latest = await registry.find<RegisteredVersion>(`${subjectPath(subject)}/versions/latest?format=serialized`)
  if (latest === undefined) {
    throw new StreamBusError('USAGE', `the subject ${subject} has no schema`, {
      remedy: `Register one: ${invocation.typed} schema add ${subject} FILE`,
    })
  }
  if (wish.message !== undefined && latest.schemaType !== 'PROTOBUF') {
    const what = `--message is for Protobuf, but ${subject} is ${latest.schemaType}`
    throw new StreamBusError('USAGE', what, { remedy: 'Leave it out.' })
  }
  const read = (path: string): Promise<RegisteredVersion> => registry.send('GET', path)
  const keepsPlainJson = !wish.isAsked && wish.takesPlainJson
  return subjectEncoder({ read, locate: registryOfClient(client) }, latest, { message: wish.message, keepsPlainJson })
}

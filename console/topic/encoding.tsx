/**
 * Encodes the key or the value of the form "Produce" with the latest schema of its subject.
 * Runs on: browsers. Touches: the registry, and the broker for the script of the encoders.
 */
import { type Signal, useSignal } from '@preact/signals'
import type { JSX } from 'preact'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { decodedHeaders } from '#core/wire/schemas/framing.js'
import type { StoredVersion } from '#src/client/schemas/encode/subject-encoder.js'
import { currentToken } from '../frame/session.js'
import { askRegistry, subjectPath } from '../schemas/registry.js'
import { subjectPage, type SubjectSummary } from '../schemas/subject-list.js'
import type { ShownRecord } from './records.js'

type Side = keyof typeof decodedHeaders

export interface Encoding {
  readonly side: Side
  readonly subject: SubjectSummary | undefined
  readonly isOn: Signal<boolean>
  /** The name of a Protobuf message, or empty for the first. */
  readonly message: Signal<string>
}

export async function subjectsToEncode(topic: string, signal: AbortSignal): Promise<readonly SubjectSummary[]> {
  const pages = await Promise.all(
    ['key', 'value'].map((side) => subjectPage({ subjectPrefix: `${topic}-${side}` }, signal)),
  )
  return pages.flatMap(({ items }) => items)
}

export function useEncoding(
  topic: string,
  side: Side,
  subjects: readonly SubjectSummary[],
  like: ShownRecord | undefined,
): Encoding {
  const subject = subjects.find((one) => one.subject === `${topic}-${side}`)
  // Readers of plain JSON would not expect the bytes that name a schema.
  const wasPlain = like !== undefined && !like.headers.some(({ name }) => name === decodedHeaders[side])
  return {
    side,
    subject,
    isOn: useSignal(subject !== undefined && !(wasPlain && subject.schemaType === 'JSON')),
    message: useSignal(''),
  }
}

export async function encoded({ side, subject, isOn, message }: Encoding, text: string): Promise<string | Uint8Array> {
  if (subject === undefined || !isOn.value) return text
  const { subjectEncoder } = await import('#src/client/schemas/encode/subject-encoder.js')
  const read = (path: string): Promise<StoredVersion> => askRegistry(path, {})
  const latest = await read(`${subjectPath(subject.subject)}/versions/latest?format=serialized`)
  const locate = async () => ({ url: `${location.origin}/v1/registry`, token: (await currentToken()) ?? undefined })
  try {
    const encoder = await subjectEncoder({ read, locate }, latest, { message: message.value.trim() || undefined })
    return encoder.encode(encodeUtf8(text))
  } catch (thrown) {
    const { name, message: what, remedy } = StreamBusError.from(thrown)
    const isRecord = name === 'INVALID_RECORD'
    throw new StreamBusError(name, what.replace('the value', `the ${side}`), {
      remedy: isRecord ? 'Nothing was sent.' : remedy.replace('Give --message', 'Name'),
    })
  }
}

export function EncodingChoice({ of: { subject, isOn, message } }: { of: Encoding }): JSX.Element | null {
  if (subject === undefined) return null
  return (
    <div class="actions">
      <label class="check">
        <input type="checkbox" checked={isOn.value} onChange={(event) => (isOn.value = event.currentTarget.checked)} />
        Encode this JSON with {subject.subject} ({subject.schemaType})
      </label>
      {isOn.value && subject.schemaType === 'PROTOBUF' && (
        <input
          class="code"
          aria-label={`The message of ${subject.subject}`}
          placeholder="its first message"
          value={message.value}
          onInput={(event) => (message.value = event.currentTarget.value)}
        />
      )}
    </div>
  )
}

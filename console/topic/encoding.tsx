/**
 * The key or the value of the form "Produce". Once it is changed, the latest schema of its subject may encode it.
 * Runs on: browsers. Touches: the registry, and the broker for the script of the encoders.
 */
import { type Signal, useSignal } from '@preact/signals'
import type { JSX } from 'preact'
import { useMemo } from 'preact/hooks'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { decodedHeaders } from '#core/wire/schemas/framing.js'
import type { StoredVersion } from '#src/client/schemas/encode/subject-encoder.js'
import { currentToken } from '../frame/session.js'
import { askRegistry, subjectPath } from '../schemas/registry.js'
import { subjectPage, type SubjectSummary } from '../schemas/subject-list.js'
import { bytesOf, type Draft, draftOf, noDraft } from './draft.js'
import type { ShownRecord } from './records.js'

type Side = keyof typeof decodedHeaders

/** The record that the form starts from. */
export interface Original {
  readonly stored: ShownRecord
  readonly decoded: ShownRecord
  /** False if the user didn't choose it, and it is only an example. */
  readonly isChosen: boolean
}

export interface Encoding {
  readonly side: Side
  readonly draft: Signal<Draft>
  readonly first: Draft
  /** The stored bytes, if the draft is their decoded form and the user hasn't changed it. */
  readonly unchanged: Uint8Array | undefined
  readonly isEncoded: boolean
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
  original: Original | undefined,
): Encoding {
  const subject = subjects.find((one) => one.subject === `${topic}-${side}`)
  const stored = original?.stored[side]
  const isDecoded = subject !== undefined && original?.decoded.headers.some(({ name }) => name === decodedHeaders[side])
  const first = useMemo((): Draft => {
    if (original === undefined) return side === 'key' ? noDraft : { format: 'text', text: '' }
    return draftOf(original[isDecoded ? 'decoded' : 'stored'][side], side === 'key' ? 'line' : 'lines')
  }, [])
  // Readers of plain JSON would not expect the bytes that name a schema.
  const staysPlain = stored && !isDecoded && (original!.isChosen || subject?.schemaType === 'JSON')
  const [draft, isOn, message] = [useSignal(first), useSignal(subject !== undefined && !staysPlain), useSignal('')]
  const { format, text } = draft.value
  const isSame = isDecoded && isOn.value && message.value === '' && format === first.format && text === first.text
  const isEncoded = isOn.value && (format === 'text' || format === 'CRLF')
  return { side, subject, draft, first, isOn, message, isEncoded, unchanged: isSame ? stored?.bytes : undefined }
}

export async function encoded(encoding: Encoding): Promise<Uint8Array | null> {
  const { side, subject, draft, unchanged, message } = encoding
  // A newer schema would give other bytes, and so turn a key into another key.
  if (unchanged !== undefined) return unchanged
  if (subject === undefined || !encoding.isEncoded) return bytesOf(draft.value, `the ${side}`)
  const { text } = draft.value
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

export function EncodingChoice({
  of: { subject, isOn, message, unchanged, draft },
}: {
  of: Encoding
}): JSX.Element | null {
  if (subject === undefined || draft.value.format === 'hex' || draft.value.format === 'none') return null
  return (
    <div class="actions">
      <label class="check">
        <input type="checkbox" checked={isOn.value} onChange={(event) => (isOn.value = event.currentTarget.checked)} />
        Encode this JSON with {subject.subject} ({subject.schemaType})
      </label>
      {unchanged && <span class="faint">It is unchanged, so it keeps its bytes and its schema.</span>}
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

/**
 * One page of keys for a topic with a schema. Only the HTTP API decodes a list of keys.
 * Runs on: browsers. Touches: the broker, over HTTP.
 */
import { decodeBase64 } from '#core/base/bytes/base64.js'
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { ListPlace } from '#core/frontend/keys/topic-keys.js'
import { hrefOf } from '../frame/address.js'
import { callHttp } from '../store/http.js'
import type { KeyRow, KeyRows, Wanted } from './key-rows.js'
import { type Field, keptBytes } from './records.js'

interface Item {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly key: string | null
  readonly value: string | null
  readonly headers?: Readonly<Record<string, string | null>>
  readonly headerEncodings?: Readonly<Record<string, string>>
}

const fieldOf = (bytes: Uint8Array): Field => ({ bytes: bytes.slice(0, keptBytes), sizeBytes: bytes.length })

/** The API's token for a place is `kPARTITION.HEX`. */
export const tokenOf = ({ partition, name }: ListPlace): string =>
  `k${partition}.${Array.from(name, (byte) => byte.toString(16).padStart(2, '0')).join('')}`

export function placeOf(token: string): ListPlace {
  const [partition, hex] = token.slice(1).split('.')
  return {
    partition: Number(partition),
    name: Uint8Array.from(hex!.match(/../g) ?? [], (digits) => Number.parseInt(digits, 16)),
  }
}

export async function decodedKeyRows(
  { topic, prefix, from }: Wanted,
  limit: number,
  signal: AbortSignal,
): Promise<KeyRows> {
  const query = { prefix, after: from ? tokenOf(from) : '', limit: `${limit}`, decode: 'true', encoding: 'base64' }
  const answer = await callHttp(hrefOf(['topics', topic.name, 'keys'], query), { signal })
  const { items, next } = (await answer.json()) as { items: readonly Item[]; next: string | null }
  const rows = items.map(({ partition, offset, timestamp, key, value, headers = {}, headerEncodings = {} }): KeyRow => {
    const [keyField, valueField] = [key, value].map((one) =>
      typeof one === 'string' ? fieldOf(decodeBase64(one)!) : null,
    )
    const shown = Object.entries(headers).map(([name, text]) => ({
      name,
      value:
        text === null ? null : fieldOf(headerEncodings[name] === 'base64' ? decodeBase64(text)! : encodeUtf8(text)),
    }))
    const place = { topic: topic.name, partition, offset, timestampMs: timestamp }
    return {
      id: `${partition} ${key}`,
      record: { kind: 'record', ...place, key: keyField!, value: valueField!, headers: shown },
      stream: undefined,
    }
  })
  return { rows, next: next === null ? undefined : placeOf(next) }
}

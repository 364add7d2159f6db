/**
 * The codecs with which a program reads the topics that a flow creates.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { type Codec, string } from '../../codecs.js'
import type { FlowEncryption } from '../flow-types.js'
import { Cipher } from './cipher.js'
import { valueOfText } from './stored-value.js'

/**
 * Returns the codecs for reading a flow's state and its late records. The value of an erased key is null.
 * @example
 * const seen = await client.topic('visits.seen', storedCodecs(encryption)).get('42')
 */
export function storedCodecs<Value = unknown>(
  encryption?: FlowEncryption,
): { key: Codec<string>; value: Codec<Value> } {
  return codecsOf(encryption === undefined ? undefined : new Cipher(encryption))
}

/** @internal */
export function codecsOf<Value>(cipher: Cipher | undefined): { key: Codec<string>; value: Codec<Value> } {
  const key: Codec<string> = {
    encode: (text) => cipher?.encryptKey(text) ?? text,
    decode: (bytes) => cipher?.decryptKey(string.decode(bytes)) ?? string.decode(bytes),
  }
  const value: Codec<Value> = {
    encode() {
      throw new Error('only the flow writes to its own topics')
    },
    decode: (bytes) => valueOfText((cipher ? cipher.decrypt(bytes) : bytes && string.decode(bytes)) ?? 'null') as Value,
  }
  return { key, value }
}

/**
 * The codecs of the topics that a flow creates.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { type Codec, nullable, string } from '../../codecs.js'
import { textOfValue, valueOfText } from './stored-value.js'

export const storedCodecs: { readonly key: Codec<unknown>; readonly value: Codec<unknown> } = {
  key: nullable<unknown>(string),
  value: { encode: textOfValue, decode: (bytes) => valueOfText(string.decode(bytes)) },
}

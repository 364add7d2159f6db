/**
 * The schemas that records name. `prepare` fetches them, so that decoding can be synchronous.
 * Runs on: main thread of clients, browsers. Touches: the registry.
 *
 * An unknown or unfit schema is the record's fault, and `find` throws for it. Any other failure rejects `prepare`.
 */
import { prefixBytesOf, type SchemaKey, schemaKeyAt } from '#core/wire/schemas/framing.js'
import { ask, type Locate } from './registry-http.js'
import { type Imports, importsOf, type SchemaText, type SchemaType } from './subjects.js'

export const maxWriterSchemas = 1000
/** An unknown id may be imported later. */
const problemKeptMs = 10_000

type Entry<Parsed> =
  { readonly schema: Parsed; readonly start: number } | { readonly problem: string; readonly untilMs: number }

export function present(bytes: Uint8Array | null): Uint8Array {
  if (bytes === null) throw new Error('there is none; a codec made by nullable() takes that')
  return bytes
}

export class WriterSchemas<Parsed> {
  private readonly locate: Locate
  private readonly type: SchemaType
  private readonly parse: (text: string, imports: Imports) => Parsed
  private readonly entries = new Map<SchemaKey, Entry<Parsed>>()
  private readonly fetching = new Map<SchemaKey, Promise<void>>()

  constructor(locate: Locate, type: SchemaType, parse: (text: string, imports: Imports) => Parsed) {
    this.locate = locate
    this.type = type
    this.parse = parse
  }

  readonly prepare = (bytes: Uint8Array | null): Promise<void> | undefined => {
    const key = bytes === null ? undefined : schemaKeyAt(bytes, 0, bytes.length)
    if (key === undefined) return undefined
    const entry = this.entries.get(key)
    if (entry !== undefined && ('schema' in entry || Date.now() < entry.untilMs)) return undefined
    if (!this.fetching.has(key))
      this.fetching.set(
        key,
        this.fetch(key).finally(() => this.fetching.delete(key)),
      )
    return this.fetching.get(key)
  }

  /** A codec reads its own records without a request. */
  addOwn(prefix: Uint8Array, schema: Parsed): void {
    const key = schemaKeyAt(prefix, 0, prefix.length)!
    this.entries.set(key, { schema, start: prefixBytesOf(key) })
  }

  /** Returns the schema that the bytes name, and where they continue. */
  find(bytes: Uint8Array): { readonly schema: Parsed; readonly start: number } {
    const key = schemaKeyAt(bytes, 0, bytes.length)
    if (key === undefined) throw new Error("it doesn't begin with a schema's id")
    const entry = this.entries.get(key)
    if (entry === undefined) throw new Error(`schema ${key} isn't loaded; await the codec's prepare() first`)
    if ('problem' in entry) throw new Error(`it names schema ${key}, ${entry.problem}`)
    return entry
  }

  private async fetch(key: SchemaKey): Promise<void> {
    const entry = await this.entryOf(key)
    this.entries.delete(key)
    if (this.entries.size >= maxWriterSchemas) this.entries.delete(this.entries.keys().next().value!)
    this.entries.set(key, entry)
  }

  private async entryOf(key: SchemaKey): Promise<Entry<Parsed>> {
    const unfit = (problem: string): Entry<Parsed> => ({ problem, untilMs: Date.now() + problemKeptMs })
    if (typeof key === 'number' && key < 0) return unfit('which is no valid id')
    const isProtobuf = this.type === 'PROTOBUF'
    const path = `/schemas/${typeof key === 'number' ? 'ids' : 'guids'}/${key}${isProtobuf ? '?format=serialized' : ''}`
    const text = await ask<SchemaText>(this.locate, path)
    if (text === undefined) return unfit("which the registry doesn't have, or doesn't show to this token")
    const { schemaType = 'AVRO' } = text
    if (schemaType !== this.type) return unfit(`which is ${schemaType}, not ${this.type}`)
    const imports = isProtobuf ? [] : await importsOf(this.locate, text)
    try {
      return { schema: this.parse(text.schema, imports), start: prefixBytesOf(key) }
    } catch (error) {
      return unfit(`which isn't valid: ${(error as Error).message}`)
    }
  }
}

/**
 * Sample schemas, and a bare client of the registry.
 * Runs on: the test process. Touches: a broker's HTTP port.
 */
import { parseAvro } from '#core/wire/schemas/avro-schema.js'
import { AvroWriter } from '#core/wire/schemas/avro-writer.js'
import { prefixOf } from '#core/wire/schemas/framing.js'

export const textOf = (schema: unknown): string => (typeof schema === 'string' ? schema : JSON.stringify(schema))

/** Each field is its type, or `{ type, default }`. */
export function record(name: string, fields: Record<string, any> = {}) {
  const fieldOf = ([key, type]: [string, any]) =>
    type.default === undefined ? { name: key, type } : { name: key, ...type }
  return { type: 'record', name, fields: Object.entries(fields).map(fieldOf) }
}

export const orderWith = (fields = {}) => record('shop.Order', { id: 'string', total: 'double', ...fields })
export const order = orderWith()
export const orderWithNote = orderWith({ note: { type: ['null', 'string'], default: null } })

const writer = new AvroWriter()
const orderType = parseAvro(textOf(order)).root

export function avroValue(id: number, value: unknown, schema?: unknown): Uint8Array {
  return writer.write(schema === undefined ? orderType : parseAvro(textOf(schema)).root, value, prefixOf(id))
}

export function bundleOf(type: string, schema: unknown, imports: Record<string, unknown> = {}): any {
  return {
    type,
    text: textOf(schema),
    imports: Object.entries(imports).map(([name, one]) => ({ name, text: textOf(one) })),
  }
}

export class BareRegistry {
  readonly url: string
  private readonly headers: Record<string, string>

  constructor(port: number, token?: string) {
    this.url = `http://127.0.0.1:${port}/v1/registry`
    this.headers = token === undefined ? {} : { authorization: `Basic ${btoa(`any:${token}`)}` }
  }

  /** `line` is a method and a path. Errors are answers too. */
  async ask(line: string, body?: unknown): Promise<any> {
    const [method, path] = line.split(' ')
    return (await fetch(this.url + path, { method, headers: this.headers, body: JSON.stringify(body) })).json()
  }

  async code(line: string, body?: unknown): Promise<number | undefined> {
    return (await this.ask(line, body)).error_code
  }

  add(subject: string, schema: unknown, more: object = {}): Promise<any> {
    return this.ask(`POST /subjects/${encodeURIComponent(subject)}/versions`, { schema: textOf(schema), ...more })
  }
}

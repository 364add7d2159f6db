/**
 * A conversion in progress: Kafka's properties, our settings, and what became of each key.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerConfigKey } from '#core/base/config/broker-config.js'
import type { ConfigValue } from '#core/base/config/config-row.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export type Fate = 'converted' | 'to do' | 'not supported' | 'unknown' | 'not needed'

function variableOf(key: string): string {
  return `KAFKA_${key.replaceAll('.', '_').toUpperCase()}`
}

export class Conversion {
  readonly config: Partial<Record<BrokerConfigKey, ConfigValue>> = {}
  readonly keys = new Map<string, { readonly fate: Fate; readonly reason: string }>()
  /** What the operator must do or know before the first start. */
  readonly steps: string[] = []
  readonly properties: ReadonlyMap<string, string>
  readonly file: string
  /** The variable that has set each property, if they come from an environment. */
  private readonly names: ReadonlyMap<string, string> | undefined

  constructor(file: string, properties: ReadonlyMap<string, string>, names?: ReadonlyMap<string, string>) {
    this.file = file
    this.names = names
    this.properties = properties
  }

  /** Spells a property as the converted file would. */
  spelled(key: string): string {
    return this.names === undefined ? key : (this.names.get(key) ?? variableOf(key))
  }

  account(key: string, fate: Fate, reason: string): void {
    if (this.properties.has(key)) this.keys.set(key, { fate, reason })
  }

  /** Undefined if the key is missing or empty. */
  text(key: string): string | undefined {
    const text = this.properties.get(key)
    if (text !== undefined && /\$\{|\{\{/.test(text))
      throw this.invalid(key, 'the value itself instead of a placeholder')
    return text || undefined
  }

  list(key: string): string[] {
    return (this.text(key) ?? '')
      .split(',')
      .map((item) => item.trim())
      .filter((item) => item !== '')
  }

  /** A stray backslash joins the next line to a value, and that may be a secret. So the message stops before it. */
  invalid(key: string, expected: string): StreamBusError {
    const shown = this.properties
      .get(key)
      ?.replace(/(=|password|secret|jaas).*/is, '...')
      .slice(0, 200)
    return new StreamBusError('USAGE', `${this.file}: ${this.spelled(key)} is ${JSON.stringify(shown) ?? 'missing'}`, {
      remedy: `Use ${expected}.`,
    })
  }
}

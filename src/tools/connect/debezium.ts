/**
 * Recognises Debezium's configurations, and names what to write in place of their settings.
 * Runs on: main. Touches: nothing.
 */
import { isObject } from './connector.js'

const url = 'put it into database.url: postgres://USER:PASSWORD@HOST:PORT/DATABASE'
const viaPublication = 'create the publication yourself with a list of columns, and set publication.name'
const kept = /^(name|tasks\.max|topic\.prefix|slot\.name|publication\.name|decimal\.handling\.mode|errors\.tolerance)$/

/** The first row that matches a key applies. */
const advice: readonly (readonly [RegExp, string])[] = [
  [/^database\.(hostname|port|user|password|dbname)$/, url],
  [/^database\.sslmode$/, 'add ?sslmode=verify-full to database.url'],
  [/^database\.sslrootcert$/, "use database.ca, with the file's text"],
  [/^database\.server\.name$/, 'use topic.prefix'],
  [
    /^(table|schema)\.(include\.list|exclude\.list|whitelist|blacklist)$/,
    'use tables, which lists each table, without patterns',
  ],
  [/^column\.(include\.list|exclude\.list|whitelist|blacklist)$/, viaPublication],
  [/^topic\.creation\.default\.partitions$/, 'use topic.partitions'],
  [/^signal\.|^incremental\.snapshot\./, 'leave it out, and copy a table again with streambus connect recopy'],
  [
    /^(transforms|predicates)(\.|$)/,
    'there are no transforms; for an outbox use outbox.table, and for the rest a flow',
  ],
  [/^(key|value)\.converter/, 'leave it out; records are always JSON without schemas'],
  [
    /^(plugin\.name|publication\.autocreate|exactly\.once|slot\.failover|heartbeat\.|topic\.creation\.)/,
    'leave it out; the connector sees to that',
  ],
]

export function isDebezium(className: unknown): boolean {
  return typeof className === 'string' && className.startsWith('io.debezium.')
}

/** Undefined if the key isn't one of Debezium's that has a counterpart. */
export function adviceFor(key: string): string | undefined {
  return advice.find(([pattern]) => pattern.test(key))?.[1]
}

/** It quotes no value, because one may be a password. */
export function conversionText(config: Readonly<Record<string, unknown>>): string {
  if (!String(config['connector.class']).includes('.postgresql.'))
    return 'only PostgreSQL has a connector here, so run it in Kafka Connect, as docs/kafka/engines.md shows'
  const own: Readonly<Record<string, string>> = {
    'connector.class': 'use postgres',
    'snapshot.mode': 'use initial, or no_data in place of never',
    'skipped.operations': 'use t or none',
  }
  const keysByAdvice = new Map<string, string[]>()
  for (const key of new Set(['connector.class', ...Object.keys(config)])) {
    const text = kept.test(key)
      ? 'keep'
      : Object.hasOwn(own, key)
        ? own[key]!
        : (adviceFor(key) ?? 'there is no such setting')
    keysByAdvice.set(text, [...(keysByAdvice.get(text) ?? []), key])
  }
  const hasTables = Object.keys(config).some((key) => adviceFor(key)?.startsWith('use tables'))
  const changes = Array.from(keysByAdvice, ([text, keys]) => `${keys.join(', ')}: ${text}`)
  if (!hasTables) changes.push('Add tables, which lists each table')
  changes.push("Add value.encoding: debezium if readers expect Debezium's decimals")
  return `change it like this. ${changes.join('. ')}`
}

/** The settings in a request for Connect's API, in a resource of Strimzi, or in a file of properties. */
export function debeziumConfigOf(file: unknown, text: string): Record<string, unknown> | undefined {
  const top = isObject(file) ? file : {}
  const spec = isObject(top['spec']) ? top['spec'] : {}
  const lines = text.matchAll(/^[ \t]*(?:debezium\.source\.)?([\w.-]+)[ \t]*=[ \t]*(.*)/gm)
  const candidates = [
    top,
    top['config'],
    isObject(spec['config']) && { ...spec['config'], 'connector.class': spec['class'] },
    Object.fromEntries(Array.from(lines, ([, key, value]) => [key, value])),
  ]
  return candidates.filter(isObject).find((config) => isDebezium(config['connector.class']))
}

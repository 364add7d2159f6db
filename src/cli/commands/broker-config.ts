/**
 * `broker config get`, `set` and `unset`: the configuration of a running broker, or of its whole cluster.
 * Runs on: main. Touches: the client, stdout.
 */
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import { type ConfigRow, valueText } from '#core/base/config/config-row.js'
import { clusterSource, runningSource } from '#core/base/config/setting-sources.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { BrokerConfigEntry } from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '#src/client/index.js'
import { describeRows } from '#src/client/row-requests.js'
import { changeRows } from '../access/row-requests.js'
import { lossOfBrokerConfig } from '#src/client/losses.js'
import { confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { notice, printJson, printTable } from '../output.js'
import { withBroker } from '../with-client.js'

export async function getBrokerConfig(invocation: Invocation, key: string | undefined): Promise<void> {
  const keys = key === undefined ? [] : [key]
  const entries = await withBroker(invocation, (client) => client.admin().describeBrokerConfig(keys))
  print(invocation, entries)
}

export async function getClusterConfig(invocation: Invocation, key: string | undefined): Promise<void> {
  const stored = await withBroker(invocation, (client) => describeRows(client, 'settings'))
  const rows = stored.flatMap(({ name, value }) => (key === undefined || name === key ? [[name, value] as const] : []))
  if (invocation.isJson) printJson(Object.fromEntries(rows))
  else if (rows.length > 0) printTable(['KEY', 'VALUE'], rows)
  else notice(invocation, `${key === undefined ? 'nothing is' : `${key} is not`} set for the cluster`)
}

export interface SetOptions {
  readonly cluster?: boolean
  readonly unset: readonly string[]
  readonly yes?: boolean
}

export async function setBrokerConfig(
  invocation: Invocation,
  changes: Readonly<Record<string, string>>,
  { unset, cluster, yes }: SetOptions,
): Promise<void> {
  const reset = Object.fromEntries(unset.map((key) => [key, null]))
  if (Object.keys(changes).length + unset.length === 0) {
    throw new StreamBusError('USAGE', 'nothing to change', { remedy: 'Give KEY=VALUE, or --unset KEY.' })
  }
  const lists = Object.keys(changes)
    .map((name) => name.replace(/[+-]$/, ''))
    .filter((key) => rowOf(key)?.type === 'strings')
  const { entries, notes, removed } = await withBroker(invocation, async (client) => {
    const loss = yes ? undefined : await lossOfBrokerConfig(client, { ...reset, ...changes })
    if (loss !== undefined) await confirm(`delete ${loss}`)
    const before = lists.length === 0 ? [] : await client.admin().describeBrokerConfig([...new Set(lists)])
    const current = new Map(before.map(({ key, value }) => [key, itemsOf(value)]))
    if (cluster) return setForCluster(invocation, client, changes, unset, current)
    const answer = await client.admin().alterBrokerConfig({ ...reset, ...merged(changes, current) })
    const scope = `only the broker at ${client.server} has changed; --cluster changes all`
    const notes = client.connection.isInCluster ? [answer.note, scope] : [answer.note]
    return { entries: answer.entries, notes, removed: removedBy(answer.entries, current) }
  })
  print(invocation, entries)
  for (const [key, items] of removed) notice(invocation, `removed from ${key}: ${items.join(', ')}`)
  for (const note of notes) notice(invocation, note)
}

type Lists = ReadonlyMap<string, readonly string[]>

/** A list that the cluster doesn't have yet starts from `ofBroker`. */
async function setForCluster(
  invocation: Invocation,
  client: Client,
  changes: Readonly<Record<string, string>>,
  unset: readonly string[],
  ofBroker: Lists,
) {
  const stored = new Map((await describeRows(client, 'settings')).map(({ name, value }) => [name, value]))
  const lists = new Map([...ofBroker].map(([key, own]) => [key, stored.has(key) ? itemsOf(stored.get(key)!) : own]))
  const values = new Map(Object.entries(merged(changes, lists)))
  const keys = [...new Set([...unset, ...values.keys()])]
  // This refuses a misspelt name, which the metadata would delete without complaint.
  await client.admin().describeBrokerConfig(unset.filter((key) => !stored.has(key)))
  await changeRows(
    client,
    keys.map((name) => ({
      table: 'settings',
      action: values.has(name) ? 'set' : 'delete',
      row: { name, value: values.get(name) ?? '' },
    })),
    invocation,
  )
  const entries = (await client.admin().describeBrokerConfig()).filter(({ key }) => keys.includes(key))
  const notes = entries
    .filter(({ key, source }) => values.has(key) && source !== clusterSource)
    .map(({ key, source }) => {
      const why = source === runningSource ? 'until you unset it there' : '(see ignoredClusterSettings, and its log)'
      return `this broker keeps its own ${key} ${why}`
    })
  const outcome = values.size > 0 ? 'stored for all brokers, also after restarts' : 'each broker uses its own value'
  return {
    entries,
    notes: [outcome, ...notes],
    removed: removedBy(
      [...values].map(([key, value]) => ({ key, value })),
      lists,
    ),
  }
}

/** Converts KEY+=VALUE and KEY-=VALUE to KEY=LIST. Throws USAGE for a key that is not a list. */
function merged(changes: Readonly<Record<string, string>>, current: Lists): Record<string, string> {
  const alter: Record<string, string> = {}
  for (const [name, text] of Object.entries(changes)) {
    const [, key, sign] = /^(.*?)([+-])?$/s.exec(name)!
    const before = alter[key!] === undefined ? current.get(key!) : itemsOf(alter[key!]!)
    if (sign === undefined) alter[key!] = text
    else if (before === undefined) {
      throw new StreamBusError('USAGE', `${key} is not a list`, { remedy: `Replace its value: ${key}=${text}` })
    } else {
      const given = itemsOf(text)
      const others = before.filter((item) => !given.includes(item))
      alter[key!] = (sign === '+' ? [...others, ...given] : others).join(',')
    }
  }
  return alter
}

function removedBy(
  entries: readonly Pick<BrokerConfigEntry, 'key' | 'value'>[],
  current: Lists,
): [key: string, items: string[]][] {
  return entries.flatMap(({ key, value }): [string, string[]][] => {
    const items = (current.get(key) ?? []).filter((item) => !itemsOf(value).includes(item))
    return items.length === 0 ? [] : [[key, items]]
  })
}

function itemsOf(text: string): string[] {
  return text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '')
}

function rowOf(key: string): ConfigRow | undefined {
  return Object.hasOwn(brokerConfigRows, key) ? brokerConfigRows[key as keyof typeof brokerConfigRows] : undefined
}

function print({ isJson }: Invocation, entries: readonly BrokerConfigEntry[]): void {
  if (isJson) return printJson(Object.fromEntries(entries.map(({ key, ...entry }) => [key, entry])))
  const rows = entries.map((entry) => [entry.key, shown(entry), entry.source, entry.restart ? 'restart' : 'running'])
  printTable(['KEY', 'VALUE', 'FROM', 'CHANGES'], rows)
}

/** A broker of another version may have keys that this one does not know. */
function shown({ key, value }: BrokerConfigEntry): string {
  const row = rowOf(key)
  if (value === '') return '-'
  return row?.type === 'integer' ? valueText(Number(value), row) : value
}

/**
 * Gives the registry's rows to the archive, and takes them back in a restore or on a standby.
 * Runs on: main. Touches: the registry's log.
 */
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import { schemasTopicName } from '#core/cluster/metadata/internal-topics.js'
import { type RegistryCopies, type RegistryCopy, type RegistryRow, rowKeyOf } from '#core/wire/schemas/registry-rows.js'
import type { Decision } from './registry-log.js'
import { RegistryState } from './registry-state.js'
import type { Registry } from './registry.js'

type Outcome = Awaited<ReturnType<RegistryCopies['write']>>

/** More ids than a registry gives out between two points. */
const lostIds = 100_000

export function registryCopies(registry: Registry): RegistryCopies {
  return {
    async read(known) {
      const { log, services } = registry
      await log.catchUp()
      const digest = `${services.context.cluster.image().topicByName(schemasTopicName)?.topicId}:${log.nextOffset}`
      return log.nextOffset === 0
        ? undefined
        : digest === known
          ? { digest }
          : { digest, rows: [...log.state.rows.values()] }
    },
    write: (copy) =>
      registry.log.write<Outcome>((state) => {
        if (copy.way !== 'replace') {
          const decision = addition(state, copy)
          return copy.way === 'add' ? decision : { result: decision.result }
        }
        // A replaced archivist may still be at work after a promotion.
        const isStandby = regionOf(registry.services.context.cluster.image()).role === 'standby'
        return isStandby ? replacement(state, copy) : { result: { count: 0 } }
      }),
  }
}

export function replacement(state: RegistryState, copy: RegistryCopy): Decision<Outcome> {
  const keys = new Set([...copy.rows.map(rowKeyOf), 'counter'])
  const put = copy.rows.filter((row) => row.kind !== 'counter' && !isEqual(row, state.rows.get(rowKeyOf(row))))
  return { ...putting(state, copy, put), delete: [...state.rows.keys()].filter((key) => !keys.has(key)) }
}

export function addition(state: RegistryState, copy: RegistryCopy): Decision<Outcome> {
  const rows = copy.topics === undefined ? copy.rows : rowsOfTopics(copy.rows, copy.topics)
  for (const row of rows) {
    if (row.kind === 'schema' && (state.schema(row.id) ?? row).fingerprint !== row.fingerprint)
      return { result: { count: 0, conflict: `the id ${row.id} belongs to another schema here` } }
    if (row.kind === 'version' && (state.version(row) ?? row).id !== row.id)
      return { result: { count: 0, conflict: `version ${row.version} of ${row.subject} has another id here` } }
  }
  // A subject that is here keeps its settings, also if it has none.
  const isInUse = (subject: string): boolean =>
    (subject === '' ? state.rows.size : state.allVersions(subject).length) > 0
  const put = rows.filter(
    (row) =>
      row.kind !== 'counter' && !state.rows.has(rowKeyOf(row)) && !(row.kind === 'settings' && isInUse(row.subject)),
  )
  return rows.length === 0 ? { result: { count: 0 } } : putting(state, copy, put)
}

function putting(
  state: RegistryState,
  { rows, isLossy }: RegistryCopy,
  put: readonly RegistryRow[],
): Decision<Outcome> {
  const counter = rows.find((row) => row.kind === 'counter')
  const nextId = counter === undefined ? 1 : counter.nextId + (isLossy ? lostIds : 0)
  const result = { count: put.filter(({ kind }) => kind === 'version').length }
  return { result, put: nextId > state.nextId ? [...put, { kind: 'counter', nextId }] : put }
}

/** A topic's subjects are TOPIC-key, TOPIC-value and TOPIC-RECORD. */
function rowsOfTopics(rows: readonly RegistryRow[], topics: readonly string[]): RegistryRow[] {
  const source = new RegistryState()
  source.apply({ put: rows })
  const found = new Set(rows.filter((row) => 'subject' in row && topics.includes(row.subject.replace(/-[^-]*$/, ''))))
  for (const row of found) {
    if (row.kind === 'version') found.add(source.schema(row.id)!)
    if (row.kind === 'schema') for (const reference of row.references) found.add(source.version(reference)!)
  }
  return [...found]
}

function isEqual(row: RegistryRow, other: RegistryRow | undefined): boolean {
  if (row.kind === 'schema' && other?.kind === 'schema')
    return row.fingerprint === other.fingerprint && row.guid === other.guid
  return JSON.stringify(row) === JSON.stringify(other)
}

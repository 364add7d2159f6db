/**
 * What a class of connector provides, and what it gets from its worker.
 * Runs on: main. Touches: nothing.
 */
import { AssertionError } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { SettingRows, Settings } from './settings.js'
import type { Store } from './store.js'

export interface Task {
  readonly name: string
  readonly settings: Settings
  readonly store: Store
  readonly signal: AbortSignal
  /** Those that were asked for, oldest first. The position says which of them it has begun. */
  readonly repairs: readonly Repair[]
  log(message: string): void
  /** Reports that the connector runs, and what holds it up, if anything. */
  report(trouble?: string): void
  reportGaps(gaps: readonly Gap[]): void
  /** Logs how far a copy is, and shows it in the status until the next call. */
  reportProgress(text: string | undefined): void
}

/** A reason why a topic may differ from its table, although the connector runs. */
export interface Gap {
  readonly table?: string | undefined
  readonly reason: string
  /** What must be done in the database first. */
  readonly fix?: string | undefined
  /** Undefined if the gap ends with its cause. */
  readonly repair?: Repair['action'] | undefined
  /** The connector starts that repair by itself. */
  readonly isAutomatic?: true | undefined
}

export interface Repair {
  readonly number: number
  readonly action: 'recopy' | 'accept'
  /** Empty for all. */
  readonly tables: readonly string[]
  readonly hasNewSlot?: boolean | undefined
}

export interface Retention {
  readonly retainedBytes?: number | undefined
  readonly loss?: string
}

/** A position, in the form of Connect's REST API. */
export interface Offset {
  readonly partition: Readonly<Record<string, unknown>>
  readonly offset: Readonly<Record<string, unknown>>
}

export interface ConnectorClass {
  readonly type: 'source' | 'sink'
  readonly rows: SettingRows
  /** Checks settings against each other. Returns a key and its problem. */
  conflict(settings: Settings): readonly [string, string] | undefined
  /** Runs until the signal. The worker calls it again after an error for which `isTransient` holds. */
  run(task: Task): Promise<void>
  /** How much the other system keeps for this connector, whether it runs or not, or why it no longer does. */
  retained?(task: Task): Promise<Retention>
  /** The gaps that are stored. */
  gaps?(task: Task): Promise<Gap[]>
  /** Keeps the connector from harming the other system while it doesn't run. */
  protect?(task: Task): Promise<void>
  topics(task: Task): Promise<string[]>
  offsets(task: Task): Promise<Offset[]>
  alterOffsets(task: Task, offsets: readonly Offset[]): Promise<void>
  /** Deletes the position, and whatever the other system keeps for it. */
  reset(task: Task): Promise<void>
}

/** An error that a person must fix. */
export function failure(message: string, remedy: string): StreamBusError {
  return new StreamBusError('USAGE', message, { remedy })
}

export function repairCommand({ store, name }: Pick<Task, 'store' | 'name'>, action: string, table?: string): string {
  const quoted = table === undefined || /^[\w.]+$/.test(table) ? table : `'${table.replaceAll("'", "'\\''")}'`
  const group = store.group.slice('streambus-connect-'.length)
  return ['streambus connect', action, name, quoted, group && `--group ${group}`].filter(Boolean).join(' ')
}

export function gapText(task: Pick<Task, 'store' | 'name'>, { table, reason, fix, repair, isAutomatic }: Gap): string {
  const purpose = repair === 'recopy' ? 'send what differs' : 'clear the gap once you have dealt with it'
  const lead = isAutomatic
    ? `${fix ? 'Then the' : 'The'} connector sends what differs by itself. To start that at once`
    : `${fix ? 'Then, to' : 'To'} ${purpose}`
  const command = repair && `${lead}, run: ${repairCommand(task, repair, table)}`
  return [`${reason}.`, fix, command].filter(Boolean).join(' ')
}

/** SQLSTATE classes: connection, read-only, login, unknown database, rollback, resources, in use, and shutdown. */
const transientStates = /^(08|25006|28|3D|40|53|55006|55P03|57)/
const transientNames = /^(PRODUCER_FENCED|INVALID_PRODUCER_|INVALID_TXN|TRANSACTION_|UNKNOWN_TOPIC)/

export function isTransient(error: unknown): boolean {
  if (StreamBusError.is(error)) return error.retriable || transientNames.test(error.name)
  if (error instanceof Error && 'severity' in error && 'code' in error) return transientStates.test(String(error.code))
  return ![AssertionError, TypeError, RangeError, SyntaxError].some((kind) => error instanceof kind)
}

export function reasonOf(error: unknown): string {
  if (StreamBusError.is(error)) return `${error.message}. ${error.remedy}`
  if (error instanceof AggregateError) return reasonOf(error.errors[0])
  if (!(error instanceof Error)) return String(error)
  return error.cause === undefined ? error.message : reasonOf(error.cause)
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

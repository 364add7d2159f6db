/**
 * What a class of connector provides, and what it gets from its worker.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { SettingRows, Settings } from './settings.js'
import type { Store } from './store.js'

export interface Task {
  readonly name: string
  readonly settings: Settings
  readonly store: Store
  readonly signal: AbortSignal
  log(message: string): void
  /** Reports that the connector runs, and what holds it up, if anything. */
  report(trouble?: string): void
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
  retained?(task: Task): Promise<{ readonly retainedBytes?: number | undefined; readonly loss?: string }>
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

/** SQLSTATE classes: connection, login, unknown database, rollback, resources, in use, and shutdown. */
const transientStates = /^(08|28|3D|40|53|55006|55P03|57)/
const transientNames = /^(PRODUCER_FENCED|INVALID_PRODUCER_|INVALID_TXN|TRANSACTION_|UNKNOWN_TOPIC)/

export function isTransient(error: unknown): boolean {
  if (StreamBusError.is(error)) return error.retriable || transientNames.test(error.name)
  if (error instanceof Error && 'severity' in error && 'code' in error) return transientStates.test(String(error.code))
  return !(error instanceof TypeError || error instanceof RangeError || error instanceof SyntaxError)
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

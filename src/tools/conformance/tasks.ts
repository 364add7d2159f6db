/**
 * Tasks for the client, and the rules for their results: the same record, exactly once, in its key's partition, and in
 * order with the other records of that key.
 * Runs on: main. Touches: nothing.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import type { SentRecord } from './client-rules.js'
import { type Result, resultPartitions } from './scripted-broker.js'

export interface Task extends SentRecord {
  /** Also stored in the header `task`, which identifies the result. */
  readonly number: number
}

const header = 'task'

export function newTask(number: number, key: string, value: Uint8Array | null, headers: Task['headers'] = []): Task {
  return { number, key: encodeUtf8(key), value, headers: [[header, encodeUtf8(String(number))], ...headers] }
}

function numberOf({ headers }: SentRecord): number {
  const value = headers.find(([name]) => name === header)?.[1]
  return value === undefined || value === null ? -1 : Number(Buffer.from(value).toString())
}

/** Describes what is wrong with the results of these tasks, or returns undefined if nothing is. */
export function resultProblem(tasks: readonly Task[], results: readonly Result[]): string | undefined {
  const found = new Map<number, Result[]>(tasks.map(({ number }) => [number, []]))
  for (const result of results) found.get(numberOf(result))?.push(result)
  const missing = tasks.filter(({ number }) => found.get(number)!.length === 0)
  if (missing.length > 0) return missingText(missing, tasks.length, results)
  for (const task of tasks) {
    const own = found.get(task.number)!
    if (own.length > 1) return `${own.length} results of task ${task.number}`
    const problem = differenceOf(task, own[0]!)
    if (problem !== undefined) return `the result of task ${task.number} has ${problem}`
  }
  return orderProblem(tasks, results)
}

export function isDone(tasks: readonly Task[], results: readonly Result[]): boolean {
  const numbers = new Set(results.map(numberOf))
  return tasks.every(({ number }) => numbers.has(number))
}

function missingText(missing: readonly Task[], count: number, results: readonly Result[]): string {
  const hint = results.some((result) => numberOf(result) < 0) ? '; some results lack the header "task"' : ''
  return `no result for ${missing.length} of ${count} tasks, task ${missing[0]!.number} first${hint}`
}

function differenceOf(task: Task, result: Result): string | undefined {
  if (!isSame(task.key, result.key)) return `the key ${shown(result.key)}, not ${shown(task.key)}`
  if (!isSame(task.value, result.value)) return `the value ${shown(result.value)}, not ${shown(task.value)}`
  const partition = partitionForKey(task.key!, resultPartitions)
  if (result.partition !== partition) return `the partition ${result.partition}, not ${partition}`
  const isEqual =
    result.headers.length === task.headers.length &&
    task.headers.every(([name, value], index) => {
      const [otherName, otherValue] = result.headers[index]!
      return name === otherName && isSame(value, otherValue)
    })
  return isEqual ? undefined : `other headers: ${headersText(result)}, not ${headersText(task)}`
}

function orderProblem(tasks: readonly Task[], results: readonly Result[]): string | undefined {
  const last = new Map<string, number>()
  const wanted = new Set(tasks.map(({ number }) => number))
  for (const result of results) {
    const number = numberOf(result)
    if (!wanted.has(number)) continue
    const key = shown(result.key)
    const before = last.get(key) ?? -1
    if (number < before) return `task ${number} after task ${before}, with the same key ${key}`
    last.set(key, number)
  }
  return undefined
}

function isSame(one: Uint8Array | null, other: Uint8Array | null): boolean {
  return one === null || other === null ? one === other : Buffer.compare(one, other) === 0
}

function shown(bytes: Uint8Array | null): string {
  if (bytes === null) return 'null'
  const text = JSON.stringify(Buffer.from(bytes.subarray(0, 30)).toString())
  return bytes.length > 30 ? `${text}... (${bytes.length} bytes)` : text
}

function headersText({ headers }: SentRecord): string {
  return headers.map(([name, value]) => `${name}=${shown(value)}`).join(' ')
}

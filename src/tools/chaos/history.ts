/**
 * The history of one partition's requests and responses, with times in microseconds. tools/porcupine checks it.
 * Runs on: the command line. Touches: the files that it exports.
 */
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** If `return` and `offset` are absent, the outcome is unknown. */
export interface Append {
  readonly op: 'append'
  readonly id: number
  readonly call: number
  return?: number
  offset?: number
}

interface Read {
  readonly broker: number
  readonly call: number
  readonly return: number
  readonly offset: number
}

export type Operation =
  Append | (Read & { readonly op: 'latest' }) | (Read & { readonly op: 'fetch'; readonly ids: readonly number[] })

/** Represents a damaged record, or an offset without a record. */
export const noRecord = -1

/** Record counts, all of which must be 0. */
export interface Damage {
  /** Acknowledged, but not at that offset in the final log. */
  lost: number
  duplicated: number
  reordered: number
  /** Damaged, or read with content that differs from the final log. */
  differing: number
}

/** `logs` holds each partition's final record ids, by offset. */
export function damageOf(histories: readonly (readonly Operation[])[], logs: readonly (readonly number[])[]): Damage {
  const damage = { lost: 0, duplicated: 0, reordered: 0, differing: 0 }
  for (const [partition, log] of logs.entries()) {
    damage.duplicated += log.length - new Set(log).size
    let lastOffset = -1
    for (const entry of histories[partition]!) {
      if (entry.op === 'fetch') {
        damage.differing += entry.ids.filter((id, index) => id === noRecord || id !== log[entry.offset + index]).length
      }
      if (entry.op !== 'append' || entry.offset === undefined) continue
      if (log[entry.offset] !== entry.id) damage.lost++
      if (entry.offset < lastOffset) damage.reordered++
      lastOffset = entry.offset
    }
  }
  return damage
}

const linesPerWrite = 10_000

/** Writes one file for each partition, and returns their paths. */
export function exportHistories(histories: readonly (readonly Operation[])[], folder: string): string[] {
  mkdirSync(folder, { recursive: true })
  return histories.map((history, partition) => {
    const path = join(folder, `partition-${partition}.jsonl`)
    writeFileSync(path, '')
    for (let index = 0; index < history.length; index += linesPerWrite) {
      const lines = history.slice(index, index + linesPerWrite).map((entry) => `${JSON.stringify(entry)}\n`)
      appendFileSync(path, lines.join(''))
    }
    return path
  })
}

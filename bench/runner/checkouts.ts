/**
 * `--against`: other checkouts as subjects. Each subject of ours gets a twin, such as `streambus-ws@/path/to/checkout`.
 * Runs on: main, client processes, and tests. Touches: the checkouts' `dist`, reading.
 */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { connect } from '#src/client/index.js'
import type { Plan, Row } from './benchmark.js'
import { namesIn, UsageError } from './options.js'
import { root } from './results.js'

/** A benchmark with this option must take its brokers and clients from `checkoutOf(subject)`. */
export const againstOption = {
  default: '',
  isList: true,
  about: 'another built checkout, measured with its own broker and client; may be repeated',
} as const

export type Connect = typeof connect

export const isOurs = (subject: string): boolean => subject.startsWith('streambus')
export const twinOf = (subject: string, checkout: string): string => `${subject}@${checkout}`
/** Returns the subject that a twin is compared with, or the subject itself if it is not a twin. */
export const originalOf = (subject: string): string => subject.split('@')[0]!
export const checkoutOf = (subject: string): string => subject.slice(originalOf(subject).length + 1) || root

/** This checkout's client comes from `dist` too, because the code in `build` is not bundled. */
export async function connectOf(checkout: string): Promise<Connect> {
  return ((await import(pathToFileURL(join(checkout, 'dist/index.js')).href)) as { connect: Connect }).connect
}

export function withCheckouts(plan: Plan, paths: readonly string[]): Plan {
  const checkouts = [...new Set(paths.map((path) => resolve(path)))]
  const unbuilt = checkouts.find((folder) => !existsSync(join(folder, 'dist/cli.js')))
  if (unbuilt !== undefined) throw new UsageError(`${unbuilt} has no dist/cli.js; run npm run build there`)
  const withTwins = (ids: readonly string[] = []): string[] =>
    ids.flatMap((id) => (isOurs(id) ? [id, ...checkouts.map((checkout) => twinOf(id, checkout))] : [id]))
  const rowOf = (row: Row): Row => ({
    ...row,
    subjects: withTwins(row.subjects),
    sideSubjects: withTwins(row.sideSubjects),
  })
  const nameOf = (id: string): string => plan.subjects[id] ?? `${plan.subjects[originalOf(id)]}, ${checkoutOf(id)}`
  return {
    ...plan,
    checkouts,
    subjects: Object.fromEntries(withTwins(Object.keys(plan.subjects)).map((id) => [id, nameOf(id)])),
    parts: plan.parts.map((part) => ({ ...part, rows: part.rows.map(rowOf) })),
  }
}

/** Reads `--subjects`. A subject brings its twins along: all of them, or those of the checkouts in the list. */
export function chosenSubjects({ subjects, checkouts = [] }: Plan, list: string): string[] {
  const ids = Object.keys(subjects)
  const names = namesIn('subjects', list, [...ids, ...checkouts])
  const named = checkouts.filter((checkout) => names.includes(checkout))
  const isBrought = (id: string): boolean =>
    names.includes(originalOf(id)) && (named.length === 0 || named.includes(checkoutOf(id)))
  return ids.filter((id) => names.includes(id) || isBrought(id))
}

/**
 * The one format of results: every run of a benchmark, failed ones included, with its command and its machine.
 * Runs on: main, and tests. Touches: files of results.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus, totalmem } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Sample } from './benchmark.js'

/** The checkout, seen from build/bench/runner. */
export const root = fileURLToPath(new URL('../../..', import.meta.url))

export interface Results {
  /** What followed `npm run bench --`, without the options that only say where files go. */
  readonly command: readonly string[]
  readonly release: string
  readonly startedAt: string
  readonly machine: string
  /** The column heads by id, with the peers' versions at the time of the run. */
  readonly subjects: Readonly<Record<string, string>>
  /** The benchmark was still running when this was written. */
  readonly isUnfinished?: true
  readonly samples: readonly Sample[]
}

export const savedPath = (name: string): string => join(root, 'bench/results', `${name}.json`)

export function savedResults(name: string): Results | undefined {
  // Only writeResults writes these files.
  return existsSync(savedPath(name)) ? (JSON.parse(readFileSync(savedPath(name), 'utf8')) as Results) : undefined
}

/** Writes one line for each run. The rename keeps the file whole if the benchmark is interrupted. */
export function writeResults(path: string, { samples, ...head }: Results): void {
  const lines = samples.map((sample) => `    ${JSON.stringify(sample)}`).join(',\n')
  const text = `${JSON.stringify(head, undefined, 2).slice(0, -2)},\n  "samples": [\n${lines}\n  ]\n}\n`
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(`${path}.new`, text)
  renameSync(`${path}.new`, path)
}

/** `folder` is on the disk that is measured. */
export function describeMachine(folder: string): string {
  const cores = `${availableParallelism()} cores (${cpus()[0]?.model.trim() ?? 'unknown'})`
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`
  return `${cores}, ${memory}, ${process.platform} with ${fileSystemOf(folder)}, Node.js ${process.versions.node}`
}

function fileSystemOf(folder: string): string {
  try {
    const table = execFileSync('df', ['--output=fstype', folder], { encoding: 'utf8', stdio: 'pipe' })
    return table.trim().split('\n').at(-1)!
  } catch {
    // Only GNU's df has this option.
    return 'an unknown file system'
  }
}

/**
 * Divides test files among processes, by the time that each took when `npm test -- --save-times` last ran it.
 */
import { readFileSync, writeFileSync } from 'node:fs'

/** Seconds by source file, such as `test/unit/ring/ring.test.ts`. Quick files are left out. */
export type FileSeconds = Readonly<Record<string, number>>

/** A process's start costs about a second, so files share one until they take this long together. */
const groupSeconds = 15
const quickSeconds = 0.5

export function sourceOf(builtFile: string): string {
  return builtFile
    .replaceAll('\\', '/')
    .replace(/^.*\/build\/(?=test\/)/, '')
    .replace(/\.js$/, '.ts')
}

/** Returns the folder of test/ that a source file is in. */
export function suiteOf(source: string): string {
  return source.split('/').slice(0, 2).join('/')
}

/** Returns the longest group first, so that no lane is left with a long one at the end. No group mixes suites. */
export function groupsOf(builtFiles: readonly string[], fileSeconds: FileSeconds): string[][] {
  const groups: { suite: string; files: string[]; seconds: number }[] = []
  for (const file of builtFiles) {
    const source = sourceOf(file)
    const [suite, seconds] = [suiteOf(source), fileSeconds[source] ?? quickSeconds]
    let group = groups.find((one) => one.suite === suite && one.seconds + seconds <= groupSeconds)
    if (group === undefined) groups.push((group = { suite, files: [], seconds: 0 }))
    group.files.push(file)
    group.seconds += seconds
  }
  return groups.sort((one, other) => other.seconds - one.seconds).map(({ files }) => files)
}

export function readFileSeconds(path: string): FileSeconds {
  // `saveFileSeconds` has written it.
  return JSON.parse(readFileSync(path, 'utf8')) as FileSeconds
}

/** Keeps the times of files that did not run, as long as `exists` finds them. */
export function saveFileSeconds(path: string, measured: FileSeconds, exists: (source: string) => boolean): void {
  const rows = Object.entries({ ...readFileSeconds(path), ...measured })
    .map(([source, seconds]) => [source, Math.round(seconds)] as const)
    .filter(([source, seconds]) => seconds > 1 && exists(source))
    .sort(([one], [other]) => (one < other ? -1 : 1))
  writeFileSync(path, `${JSON.stringify(Object.fromEntries(rows), null, 2)}\n`)
}

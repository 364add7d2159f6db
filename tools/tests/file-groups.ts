/**
 * Divides test files among processes, by the time that each usually takes.
 */
import { type Budgets, usualSeconds } from './budgets.js'

export interface Group {
  readonly suite: string
  readonly files: string[]
  seconds: number
}

/** A process takes seconds to load and warm up, so files share one until they take this long together. */
const groupSeconds = 30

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

/** No group mixes suites. */
export function groupsOf(builtFiles: readonly string[], budgets: Budgets): Group[] {
  const groups: Group[] = []
  for (const file of builtFiles) {
    const source = sourceOf(file)
    const [suite, seconds] = [suiteOf(source), usualSeconds(budgets, source)]
    let group = groups.find((one) => one.suite === suite && one.seconds + seconds <= groupSeconds)
    if (group === undefined) groups.push((group = { suite, files: [], seconds: 0 }))
    group.files.push(file)
    group.seconds += seconds
  }
  return groups
}

/**
 * Deletes in buckets that keep things: it counts what a lock or a missing right protects, and deletes old versions.
 * Runs on: the archivist. Touches: the store.
 */
import type { ObjectVersion, StoreVersions } from '#core/archive/object-store.js'
import { countText } from '#core/base/text/quantities.js'
import { type Denial, denialOf } from './stores/store-rules.js'
import { eachOf } from './tasks.js'

const lifecycleRule = 'A lifecycle rule that expires only noncurrent versions deletes them too.'
const lockRule = 'If the bucket has a lock, they stay until that ends, whatever the rights.'

export class Deletions {
  private readonly kind: string
  private deniedCount = 0
  private denial: Denial | undefined

  /** `kind` is a plural, such as "objects". */
  constructor(kind: string) {
    this.kind = kind
  }

  /** Returns whether the store has done it. */
  async add(deletion: Promise<void>): Promise<boolean> {
    const denial = await denialOf(deletion)
    if (denial === undefined) return true
    this.denial = denial
    this.deniedCount++
    return false
  }

  sentences(): string[] {
    const { denial, deniedCount, kind } = this
    if (denial === undefined) return []
    return [
      `The store still holds ${kind} that no point needs, ${countText(deniedCount)} in all: ` +
        `${denial.why}. ${denial.remedy}${denial.isLock ? '' : ` ${lockRule}`}`,
    ]
  }
}

/** Deletes the versions of deleted garbage, and the replaced ones of the hints. Returns what is left, as sentences. */
export async function deleteVersions(store: StoreVersions, isGarbage: (key: string) => boolean): Promise<string[]> {
  const deletions = new Deletions('old versions')
  const purge = async (all: readonly ObjectVersion[]): Promise<void> => {
    const { key } = all[0]!
    const latest = all.find(({ isLatest }) => isLatest)
    if (latest === undefined || !(latest.isMarker ? isGarbage(key) : /^points\/\d+\/head$/.test(key))) return
    let isGone = true
    await eachOf(
      all.filter((version) => version !== latest),
      latest.isMarker ? 1 : 16,
      async (version) => {
        if (!(await deletions.add(store.delete(version)))) isGone = false
      },
    )
    // Without its marker, a version that is left would be an object again.
    if (isGone && latest.isMarker) await deletions.add(store.delete(latest))
  }
  const denial = await denialOf(eachOf(byKey(store.list()), 4, purge))
  if (denial === undefined) return deletions.sentences().map((sentence) => `${sentence} ${lifecycleRule}`)
  const what = "The bucket is versioned, and keeps deleted objects as old versions. The broker can't list those"
  return [`${what}: ${denial.why}. ${denial.remedy} ${lifecycleRule}`]
}

async function* byKey(versions: AsyncIterable<ObjectVersion>): AsyncGenerator<ObjectVersion[]> {
  let group: ObjectVersion[] = []
  for await (const version of versions) {
    if (group.length > 0 && group[0]!.key !== version.key) {
      yield group
      group = []
    }
    group.push(version)
  }
  if (group.length > 0) yield group
}

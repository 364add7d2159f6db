/**
 * Copies one registry into another with the same ids, because copied records contain them. It can be repeated.
 * Runs on: main. Touches: both registries.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Reference, Settings } from '#core/wire/schemas/registry-rows.js'
import { type RegisteredVersion, type RegistryHttp, statusOf, subjectPath } from './registry-http.js'

type Place = Pick<Reference, 'subject' | 'version'>

const subjectsAtOnce = 16

export class RegistryImport {
  versionCount = 0
  /** The versions that the target lacked. */
  missingCount = 0
  readonly problems: string[] = []
  /** The versions that have another GUID in the target, after the copy if there is one. */
  readonly otherGuids: string[] = []
  private readonly source: RegistryHttp
  private readonly target: RegistryHttp
  private readonly way: 'compare' | 'copy'
  private readonly setsGuids: boolean
  private readonly visits = new Map<string, Promise<void>>()
  /** The subjects that it has put into import mode. */
  private readonly importing = new Set<string>()
  /** Each version follows those that it refers to. */
  private readonly inOrder: Place[] = []

  /** Only our registry takes a GUID from an import. */
  constructor(source: RegistryHttp, target: RegistryHttp, way: 'compare' | 'copy', setsGuids: boolean) {
    this.setsGuids = setsGuids
    this.source = source
    this.target = target
    this.way = way
  }

  subjects(): Promise<string[]> {
    return this.source.send('GET', '/subjects?deleted=true')
  }

  async run(subjects: readonly string[], onProgress: (doneCount: number) => void): Promise<void> {
    const { source, target } = this
    const isEmpty = (await target.send<string[]>('GET', '/subjects?deleted=true')).length === 0
    if (isEmpty && this.way === 'copy') await this.noting('the default level', () => this.copyLevel('/config'))
    let doneCount = 0
    await this.eachOf(subjects, async (subject) => {
      const versions = await source.find<number[]>(`${subjectPath(subject)}/versions?deleted=true`)
      for (const version of versions ?? []) await this.visit({ subject, version }, [])
      onProgress(++doneCount)
    })
    if (this.way === 'copy') await this.finish(subjects)
  }

  /** Applications are stopped during `migrate finish`, so several subjects are handled at once. */
  private async eachOf(subjects: readonly string[], step: (subject: string) => Promise<void>): Promise<void> {
    const waiting = subjects.values()
    const work = async (): Promise<void> => {
      for (const subject of waiting) await this.noting(subject, () => step(subject))
    }
    await Promise.all(Array.from({ length: subjectsAtOnce }, work))
  }

  /** `referrers` are the paths of the versions that wait for this one. */
  private async visit({ subject, version }: Place, referrers: readonly string[]): Promise<void> {
    const path = `${subjectPath(subject)}/versions/${version}?deleted=true`
    const where = `${subject}, version ${version}`
    const compare = async (): Promise<void> => {
      const wanted = await this.source.send<RegisteredVersion>('GET', path)
      for (const reference of wanted.references ?? []) await this.visit(reference, [...referrers, path])
      const present = await this.target.find<RegisteredVersion>(path)
      const conflict = await this.conflictOf(wanted, present)
      if (conflict !== undefined) return void this.problems.push(`${where}: ${conflict}`)
      const hasOtherGuid = ({ guid }: RegisteredVersion): boolean =>
        wanted.guid !== undefined && wanted.guid.toLowerCase() !== guid?.toLowerCase()
      if (present === undefined) this.missingCount++
      const isAdded = this.way === 'copy' && (present === undefined || (this.setsGuids && hasOtherGuid(present)))
      if (isAdded) await this.add(wanted)
      const result = isAdded && wanted.guid !== undefined ? await this.target.find<RegisteredVersion>(path) : present
      if (result !== undefined && hasOtherGuid(result))
        this.otherGuids.push(`${where}: its GUID is ${wanted.guid}, but ${result.guid ?? 'missing'} in the target`)
      this.inOrder.push({ subject, version })
    }
    if (!this.visits.has(path)) this.versionCount = this.visits.set(path, this.noting(where, compare)).size
    if (!referrers.includes(path)) await this.visits.get(path)
  }

  private async conflictOf(
    wanted: RegisteredVersion,
    present: RegisteredVersion | undefined,
  ): Promise<string | undefined> {
    if (present !== undefined)
      return (await this.isSame(wanted, present)) ? undefined : 'the target has another schema or id there'
    const [use] = (await this.target.find<Place[]>(`/schemas/ids/${wanted.id}/versions?deleted=true`)) ?? []
    if (use === undefined || (await this.target.find(`${subjectPath(use.subject)}?deleted=true`, wanted)))
      return undefined
    return `its id ${wanted.id} belongs to ${use.subject} in the target`
  }

  /** Registries spell a schema differently, so the target decides. */
  private async isSame(wanted: RegisteredVersion, present: RegisteredVersion): Promise<boolean> {
    if (wanted.id !== present.id || wanted.schema === present.schema) return wanted.id === present.id
    const idOf = async (one: RegisteredVersion) =>
      (await this.target.find<RegisteredVersion>(`${subjectPath(one.subject)}?deleted=true`, one))?.id
    return (await idOf(wanted)) === ((await idOf(present)) ?? present.id)
  }

  private async add(wanted: RegisteredVersion): Promise<void> {
    const { subject } = wanted
    if (!this.importing.has(subject))
      await this.target.send('PUT', `${modePath(subject)}?force=true`, { mode: 'IMPORT' })
    this.importing.add(subject)
    await this.target.send('POST', `${subjectPath(subject)}/versions`, {
      ...wanted,
      subject: undefined,
      deleted: undefined,
    })
  }

  private async finish(subjects: readonly string[]): Promise<void> {
    const { source, target } = this
    const liveOf = async (registry: RegistryHttp, subject: string) =>
      (await registry.find<number[]>(`${subjectPath(subject)}/versions`)) ?? []
    const deleted = new Map<string, number[]>()
    await this.eachOf(subjects, async (subject) => {
      // An interrupted run may have left it in that mode too.
      if ((await target.find<Settings>(modePath(subject)))?.mode === 'IMPORT')
        await target.send('DELETE', modePath(subject))
      const [live, present] = await Promise.all([liveOf(source, subject), liveOf(target, subject)])
      deleted.set(
        subject,
        present.filter((version) => !live.includes(version)),
      )
      await this.copyLevel(`/config/${encodeURIComponent(subject)}`)
    })
    for (const { subject, version } of this.inOrder.reverse()) {
      if (deleted.get(subject)?.includes(version))
        await this.noting(subject, () => target.send('DELETE', `${subjectPath(subject)}/versions/${version}`))
    }
  }

  private async copyLevel(path: string): Promise<void> {
    const levelOf = async (registry: RegistryHttp) => {
      const { compatibilityLevel: compatibility, compatibilityPolicy } =
        (await registry.find<Settings>(`${path}?defaultToGlobal=true`)) ?? {}
      return { compatibility, compatibilityPolicy }
    }
    const [wanted, present] = [await levelOf(this.source), await levelOf(this.target)]
    if (wanted.compatibility !== undefined && JSON.stringify(wanted) !== JSON.stringify(present))
      await this.target.send('PUT', path, wanted)
  }

  /** A refusal concerns one subject, so the others continue. */
  private async noting(where: string, step: () => Promise<unknown>): Promise<void> {
    await step().catch((error: unknown) => {
      if (![404, 409, 413, 422].includes(statusOf(error) ?? 0)) throw error
      this.problems.push(`${where}: ${StreamBusError.from(error).message}`)
    })
  }
}

function modePath(subject: string): string {
  return `/mode/${encodeURIComponent(subject)}`
}

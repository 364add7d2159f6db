/**
 * Copies one registry into another with the same ids, because copied records contain them. It can be repeated.
 * Runs on: main. Touches: both registries.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Reference, Settings } from '#core/wire/schemas/registry-rows.js'
import { type RegisteredVersion, type RegistryHttp, statusOf, subjectPath } from './registry-http.js'

type Place = Pick<Reference, 'subject' | 'version'>

export class RegistryImport {
  versionCount = 0
  /** The versions that the target lacked. */
  missingCount = 0
  readonly problems: string[] = []
  private readonly source: RegistryHttp
  private readonly target: RegistryHttp
  private readonly way: 'compare' | 'copy'
  private readonly seen = new Set<string>()
  /** The subjects that it has put into import mode, or found in it after an interrupted run. */
  private readonly importing = new Set<string>()
  /** Each version follows those that it refers to. */
  private readonly inOrder: Place[] = []

  constructor(source: RegistryHttp, target: RegistryHttp, way: 'compare' | 'copy') {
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
    for (const [index, subject] of subjects.entries()) {
      await this.noting(subject, async () => {
        if (this.way === 'copy' && (await target.find<Settings>(modePath(subject)))?.mode === 'IMPORT')
          this.importing.add(subject)
        for (const version of (await source.find<number[]>(`${subjectPath(subject)}/versions?deleted=true`)) ?? [])
          await this.visit({ subject, version })
      })
      onProgress(index + 1)
    }
    if (this.way === 'copy') await this.finish(subjects)
  }

  private async visit({ subject, version }: Place): Promise<void> {
    const path = `${subjectPath(subject)}/versions/${version}?deleted=true`
    if (this.seen.has(path)) return
    this.versionCount = this.seen.add(path).size
    await this.noting(`${subject}, version ${version}`, async () => {
      const wanted = await this.source.send<RegisteredVersion>('GET', path)
      for (const reference of wanted.references ?? []) await this.visit(reference)
      const present = await this.target.find<RegisteredVersion>(path)
      if (present === undefined) await this.add(wanted)
      else if (!(await this.isSame(wanted, present)))
        return void this.problems.push(`${subject}, version ${version}: the target has another schema or id there`)
      this.inOrder.push({ subject, version })
    })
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
    this.missingCount++
    if (this.way === 'compare') return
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
    for (const subject of subjects) {
      await this.noting(subject, async () => {
        if (this.importing.has(subject)) await target.send('DELETE', modePath(subject))
        const live = new Set(await liveOf(source, subject))
        deleted.set(
          subject,
          (await liveOf(target, subject)).filter((version) => !live.has(version)),
        )
        await this.copyLevel(`/config/${encodeURIComponent(subject)}`)
      })
    }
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

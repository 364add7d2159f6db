/**
 * A schema that a client sends for a subject: to look it up, to try it, or to register it.
 * Runs on: main. Touches: the registry's log and worker.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { guidOf } from '#core/wire/schemas/framing.js'
import type { Reference, RegistryRow, SchemaRow, SchemaType, VersionRow } from '#core/wire/schemas/registry-rows.js'
import { bundleOf, referredSchemaOf } from './bundles.js'
import { registryError } from './registry-error.js'
import type { Decision } from './registry-log.js'
import type { RegistryState } from './registry-state.js'
import type { Registry, RegistryCaller } from './registry.js'
import { requireWritable } from './subjects.js'

export interface Offer {
  readonly subject: string
  readonly type: SchemaType
  readonly text: string
  readonly references: readonly Reference[]
  readonly metadata: string | undefined
  /** An import chooses these. */
  readonly id: number | undefined
  readonly guid: string | undefined
  readonly version: number | undefined
}

type Draft = Omit<SchemaRow, 'id' | 'guid'>

const maxNumber = 2 ** 31 - 1
const maxAttempts = 20

export class OfferedSchema {
  private readonly registry: Registry
  private readonly caller: RegistryCaller
  private readonly offer: Offer
  private readonly draft: Draft
  /** The referred schemas that it was parsed with. */
  private readonly context: string
  /** Why it can't be a new schema, unless it is imported. */
  private readonly flaw: string | undefined

  static async parse(registry: Registry, caller: RegistryCaller, offer: Offer): Promise<OfferedSchema> {
    const { type, text, metadata } = offer
    for (const { subject } of offer.references)
      registry.requireRight(caller, { name: 'ReadSchema', subject, right: 'describe' })
    const state = await registry.log.catchUp()
    const references = offer.references.map((one) =>
      one.version === -1 ? { ...one, version: state.liveVersions(one.subject).at(-1)?.version ?? -1 } : one,
    )
    const context = contextOf(state, references)
    const task = { bundle: bundleOf(state, { type, text, references }), context, metadata: metadata ?? '' }
    const { result, problem } = await registry.work(caller.account, 'parse', task)
    if (result === undefined) throw invalid(type, problem)
    const draft = { kind: 'schema', type, references, metadata, ...result.parsed, by: caller.principal.name } as const
    // The stored form may be larger than what was sent.
    bundleOf(state, draft)
    return new OfferedSchema(registry, caller, offer, { draft, context, flaw: result.flaw })
  }

  private constructor(
    registry: Registry,
    caller: RegistryCaller,
    offer: Offer,
    parsed: { draft: Draft; context: string; flaw: string | undefined },
  ) {
    this.registry = registry
    this.caller = caller
    this.offer = offer
    this.draft = parsed.draft
    this.context = parsed.context
    this.flaw = parsed.flaw
  }

  private get state(): RegistryState {
    return this.registry.log.state
  }

  /** Returns the newest of the versions that has this schema. */
  among(versions: readonly VersionRow[], by: 'fingerprint' | 'shape' = 'fingerprint'): VersionRow | undefined {
    return versions.filter(({ id }) => this.state.schema(id)?.[by] === this.draft[by]).at(-1)
  }

  /** Returns why the subject's level refuses it beside one version, or by default as the next version. */
  async problems(only?: VersionRow): Promise<string[]> {
    const { state, registry, caller, draft } = this
    const { compatibilityLevel: level = '', compatibilityPolicy } = state.settingsOf(this.offer.subject)
    const live = state.liveVersions(this.offer.subject)
    if (this.among(only ? [only] : live) !== undefined) return []
    if (this.flaw !== undefined) throw invalid(draft.type, this.flaw)
    const own = bundleOf(state, draft)
    for (const { id, version } of only ? [only] : level.endsWith('TRANSITIVE') ? live.reverse() : live.slice(-1)) {
      if (caller.isClosed) throw new StreamBusError('REQUEST_TIMED_OUT', 'the client left during the comparison')
      // A version that was deleted meanwhile has no say.
      const old = bundleOf(state, state.schema(id) ?? draft)
      const directions = [
        { applies: /BACKWARD|FULL/, reader: own, writer: old, words: `The new schema can't read version ${version}` },
        { applies: /FORWARD|FULL/, reader: old, writer: own, words: `Version ${version} can't read the new schema` },
      ]
      const problems: string[] = []
      for (const { reader, writer, words } of directions.filter(({ applies }) => applies.test(level))) {
        const { result, problem } = await registry.work(caller.account, 'compare', {
          reader,
          writer,
          isLenient: compatibilityPolicy === 'LENIENT',
        })
        problems.push(
          ...(result?.map((one) => `${words}: ${one}`) ?? [`It can't be compared with version ${version}: ${problem}`]),
        )
      }
      if (problems.length > 0) return problems
    }
    return []
  }

  /** The comparison holds no lock, so it is repeated if the subject has changed meanwhile. */
  async register(): Promise<VersionRow> {
    const { subject, id, version } = this.offer
    const isAsked = (one: VersionRow): boolean => one.id === (id ?? one.id) && one.version === (version ?? one.version)
    const action = {
      name: 'RegisterSchema',
      subject,
      right: 'write',
      details: { fingerprint: this.draft.fingerprint },
    } as const
    for (let attempt = 0; attempt < maxAttempts; attempt++) {
      const known = this.among(this.state.liveVersions(subject).filter(isAsked))
      if (known !== undefined && !this.bringsGuid(known.id)) return known
      const basis = this.basis()
      await this.requireAllowed()
      const added = await this.registry.change<VersionRow | undefined>(this.caller, action, (state) =>
        this.basis() === basis ? this.addition(state) : { result: undefined },
      )
      if (added !== undefined) return added
    }
    throw new StreamBusError('THROTTLING_QUOTA_EXCEEDED', `other clients keep changing ${subject}`)
  }

  /** Whether it is an import with the original GUID of a schema that has got one of ours. */
  private bringsGuid(id: number): boolean {
    const { guid, subject } = this.offer
    const present = this.state.schema(id)?.guid
    if (guid === undefined || guid === present || this.state.settingsOf(subject).mode !== 'IMPORT') return false
    return present === guidOf(this.draft.fingerprint)
  }

  private basis(): string {
    const { subject } = this.offer
    return JSON.stringify([this.state.liveVersions(subject).map(({ id }) => id), this.state.settingsOf(subject)])
  }

  private async requireAllowed(): Promise<void> {
    const { subject, id } = this.offer
    const { mode, compatibilityLevel } = this.state.settingsOf(subject)
    requireWritable(this.state, subject)
    if (mode === 'IMPORT' && id === undefined)
      throw registryError(
        'notPermitted',
        `Subject ${subject} is in import mode. Send an id, or set the mode to READWRITE.`,
      )
    if (mode !== 'IMPORT' && id !== undefined)
      throw registryError(
        'notPermitted',
        `Subject ${subject} is not in import mode. Leave out the id, or set the mode to IMPORT.`,
      )
    // Ids belong to all subjects together.
    if (id !== undefined)
      return this.registry.requireRight(this.caller, { name: 'ImportSchema', subject: '', right: 'alter' })
    const problems = await this.problems()
    if (problems.length === 0) return
    const what = `Schema being registered is incompatible with an earlier schema for subject "${subject}"`
    throw registryError('incompatible', `${what}, whose level is ${compatibilityLevel}. ${problems.join('. ')}.`)
  }

  private addition(state: RegistryState): Decision<VersionRow> {
    const { offer, draft } = this
    const { subject } = offer
    if (contextOf(state, draft.references) !== this.context) throw invalid(draft.type, 'a reference has just changed')
    const all = state.allVersions(subject)
    const next = (all.at(-1)?.version ?? 0) + 1
    const {
      id = state.schema(draft.fingerprint)?.id ?? state.nextId,
      version = next,
      guid = guidOf(draft.fingerprint),
    } = offer
    const refuse = (message: string): Error => registryError('notPermitted', message)
    if (Math.max(id, version) > maxNumber) throw refuse('An import has used the highest id or version.')
    if (all.length >= schemaLimits.versions)
      throw refuse(`${subject} has ${all.length} versions. Delete old ones permanently.`)
    if (offer.id === undefined && version !== next)
      throw refuse(`The next version of ${subject} is ${next}, not ${version}.`)
    if ((state.version({ subject, version })?.id ?? id) !== id)
      throw refuse(`Version ${version} of ${subject} has another id.`)
    const taken = [id, guid].find((key) => (state.schema(key) ?? draft).fingerprint !== draft.fingerprint)
    if (taken !== undefined) throw refuse(`The id ${taken} belongs to another schema. Import into an empty registry.`)
    if (this.bringsGuid(id) && state.version({ subject, version }) !== undefined)
      return { result: state.version({ subject, version })!, put: [{ ...state.schema(id)!, guid }] }
    const row: VersionRow = { kind: 'version', subject, version, id, by: this.caller.principal.name }
    const rows: RegistryRow[] = [
      { ...draft, id, guid },
      { kind: 'counter', nextId: Math.max(state.nextId, id + 1) },
    ]
    return { result: row, put: state.schema(id) === undefined || this.bringsGuid(id) ? [...rows, row] : [row] }
  }
}

function contextOf(state: RegistryState, references: readonly Reference[]): string {
  const textOf = (one: Reference): string =>
    JSON.stringify([one.name, one.subject, one.version, referredSchemaOf(state, one).fingerprint])
  return references.map(textOf).sort().join()
}

function invalid(type: SchemaType, problem = ''): Error {
  return registryError('invalidSchema', `Invalid schema (${type}): ${problem}.`)
}

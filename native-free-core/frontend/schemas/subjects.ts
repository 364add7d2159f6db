/**
 * Finds and deletes the versions of a subject, and changes its settings.
 * Runs on: main. Touches: nothing.
 */
import { rowKeyOf, type Settings, type SettingsRow, type VersionRow } from '#core/wire/schemas/registry-rows.js'
import { registryError } from './registry-error.js'
import type { Decision } from './registry-log.js'
import { isLive, type RegistryState } from './registry-state.js'

export interface Selection {
  readonly subject: string
  /** -1 is the latest. Undefined means all. */
  readonly version?: number | undefined
  readonly includesDeleted?: boolean | undefined
}

/** Returns at least one version, oldest first. */
export function selected(state: RegistryState, { subject, version, includesDeleted }: Selection): VersionRow[] {
  const all = includesDeleted === true ? state.allVersions(subject) : state.liveVersions(subject)
  if (all.length === 0) throw registryError('noSubject', `Subject '${subject}' not found.`)
  if (version === undefined) return all
  const found = version === -1 ? (all.filter(isLive).at(-1) ?? all.at(-1)) : all.find((one) => one.version === version)
  if (found !== undefined) return [found]
  throw registryError('noVersion', `Version ${version} not found. The latest of ${subject} is ${all.at(-1)!.version}.`)
}

export function requireWritable(state: RegistryState, subject: string): void {
  const { mode } = state.settingsOf(subject)
  if (mode?.startsWith('READONLY') !== true) return
  throw registryError('notPermitted', `${subject || 'The registry'} has the mode ${mode}. Set it to READWRITE first.`)
}

/** Hides the versions. Their schemas can still be found by id, so stored records stay readable. */
export function softDeletion(state: RegistryState, selection: Selection): Decision<number[]> {
  const versions = deletable(state, selection, isLive).filter(isLive)
  if (versions.length === 0) {
    const name = selection.version === undefined ? 'subjectIsDeleted' : 'versionIsDeleted'
    throw registryError(name, `${textOf(selection)} was soft deleted. Add permanent=true to delete it for good.`)
  }
  return { result: versions.map(({ version }) => version), put: versions.map((row) => ({ ...row, isDeleted: true })) }
}

export function permanentDeletion(state: RegistryState, selection: Selection): Decision<number[]> {
  const { subject } = selection
  const versions = deletable(state, selection, () => true)
  if (versions.some(isLive)) {
    const name = selection.version === undefined ? 'subjectIsNotDeleted' : 'versionIsNotDeleted'
    throw registryError(name, `${textOf(selection)} was not deleted first. Delete it without permanent=true.`)
  }
  const gone = new Set(versions)
  const ids = [...new Set(versions.map(({ id }) => id))].filter((id) => state.usesOf(id).every((use) => gone.has(use)))
  const settings: SettingsRow[] =
    versions.length === state.allVersions(subject).length ? [{ kind: 'settings', subject }] : []
  const rows = [...versions, ...ids.map((id) => state.schema(id)!), ...settings]
  return { result: versions.map(({ version }) => version), delete: rows.map(rowKeyOf) }
}

/** `counts` says which versions must keep what they refer to. */
function deletable(state: RegistryState, selection: Selection, counts: (use: VersionRow) => boolean): VersionRow[] {
  const versions = selected(state, { ...selection, includesDeleted: true })
  requireWritable(state, selection.subject)
  const own = new Set(versions)
  for (const version of versions) {
    const referrer = state
      .referrersOf(version)
      .find(({ id }) => state.usesOf(id).some((use) => counts(use) && !own.has(use)))
    if (referrer !== undefined)
      throw registryError(
        'isReferenced',
        `${textOf(version)} is referred to by schema ${referrer.id}. Delete that first.`,
      )
  }
  return versions
}

function textOf({ subject, version }: Selection): string {
  return `Subject '${subject}'${version === undefined ? '' : ` version ${version}`}`
}

/** Undefined values are unset. The result is the settings that were in force. */
export function settingsChange(
  state: RegistryState,
  subject: string,
  changes: Settings,
  by: string,
): Decision<Settings> {
  if (!('mode' in changes)) requireWritable(state, subject)
  const row: SettingsRow = { kind: 'settings', subject, by, ...state.ownSettings(subject), ...changes }
  const result = state.settingsOf(subject)
  if ((row.compatibilityLevel ?? row.compatibilityPolicy ?? row.normalize ?? row.mode) !== undefined)
    return { result, put: [row] }
  return { result, delete: state.rows.has(rowKeyOf(row)) ? [rowKeyOf(row)] : [] }
}

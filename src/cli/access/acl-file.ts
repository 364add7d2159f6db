/**
 * Reads a file of ACLs, and checks all of it.
 * Runs on: main. Touches: the file, stdin.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type AclRow, aclKeyOf } from '#core/cluster/metadata/rows.js'
import { checkEffect } from '#core/frontend/access/acl-shortcuts.js'
import { configText } from '#src/broker/config/config-text.js'
import { aclsOfEntry, type GivenFields } from './acl-entry.js'
import { aclEntriesOf } from './acl-formats.js'
import { readInput } from './read-input.js'

/** A cluster's 50,000 ACLs take about 10 MiB as JSON. */
const maxFileMiB = 32
const maxListedProblems = 20

export interface AclFile {
  /** Each ACL once, in the order of the file. */
  readonly acls: readonly AclRow[]
  readonly warnings: readonly string[]
}

/** The path `-` is standard input. */
export async function readAclFile(path: string): Promise<AclFile> {
  const source = path === '-' ? 'stdin' : path
  const bytes = await readInput(path === '-' ? undefined : path, maxFileMiB << 20)
  if (bytes !== undefined) return aclFileOf(bytes, source)
  throw new StreamBusError('USAGE', `${source} is larger than ${maxFileMiB} MiB`, { remedy: 'Split it.' })
}

/** Throws an error that lists the problems by line. */
export async function aclFileOf(bytes: Uint8Array, source: string): Promise<AclFile> {
  const acls = new Map<string, AclRow>()
  const problems: string[] = []
  const warnings: string[] = []
  const entries = await aclEntriesOf(configText(bytes, source))
  for (const [index, entry] of entries.entries()) {
    const sharesLine = [entries[index - 1], entries[index + 1]].some((other) => other?.line === entry.line)
    const place = entry.line === 0 ? source : `${source}:${entry.line}${sharesLine ? `: entry ${index + 1}` : ''}`
    try {
      if ('problem' in entry) throw new StreamBusError('USAGE', entry.problem)
      for (const acl of aclsOfEntry(entry.fields)) {
        const doubt = doubtAbout(acl, entry.fields)
        if (doubt !== undefined) warnings.push(`${place}: this ACL has no effect: ${doubt}`)
        const [hidden] = /(?! )[\p{Z}\p{Cf}]/u.exec(acl.principal + acl.name) ?? []
        if (hidden !== undefined) warnings.push(`${place}: a name has the invisible character ${codePointOf(hidden)}`)
        acls.set(aclKeyOf(acl), acl)
      }
    } catch (error) {
      if (!StreamBusError.is(error)) throw error
      problems.push(`${place}: ${error.message.replace(/^acl: /, '')}`)
    }
  }
  if (problems.length === 0) return { acls: [...acls.values()], warnings: shortened(warnings) }
  const remedy = 'Nothing was imported. Correct the file, and run the command again.'
  throw new StreamBusError('USAGE', shortened(problems).join('\n'), { remedy })
}

/**
 * Refuses an ACL that matches nothing, as `acl add` does. But Kafka's clients can create one, and an export must load
 * again. Exports always name the pattern, so an entry that has one gets only a warning.
 */
function doubtAbout(acl: AclRow, given: GivenFields): string | undefined {
  try {
    checkEffect(acl)
    return undefined
  } catch (error) {
    if (!StreamBusError.is(error)) throw error
    const doubt = `${error.message}. ${error.remedy}`
    if (given.pattern === undefined) throw new StreamBusError('USAGE', doubt)
    return doubt
  }
}

function codePointOf(character: string): string {
  return `U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}`
}

function shortened(lines: readonly string[]): string[] {
  const surplus = lines.length - maxListedProblems
  return [...lines.slice(0, maxListedProblems), ...(surplus > 0 ? [`and ${surplus} more`] : [])]
}

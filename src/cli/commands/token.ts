/**
 * `token create | list`: creates tokens, and lists the entries of a broker's tokens file.
 * Runs on: main. Touches: the tokens file that is named, stdout. Never: a broker; it reads the file by itself.
 */
import { appendFileSync, readFileSync, statSync } from 'node:fs'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { parseQuantity } from '#core/base/config/quantity.js'
import { markOf } from '#core/base/text/text-reader.js'
import { configText } from '#src/broker/config/config-text.js'
import { ticketKeyOf } from '#src/client/sign-ticket.js'
import { parseTokens } from '#src/broker/security/tokens-file.js'
import type { TokenEntry } from '#core/frontend/auth/token-table.js'
import { createToken, scramKeysOf } from '#src/broker/gateway/token-hashing.js'
import type { Invocation } from '../environment.js'
import { countOf, printJson, printLine, printTable, printStderr } from '../output.js'

export interface TokenOptions {
  readonly name: string
  readonly roles: readonly string[]
  readonly topics: readonly string[]
  readonly groups?: readonly string[]
  readonly certificateName?: string
  readonly expiresIn?: string
  readonly addTo?: string
}

/** Only the token goes to stdout, so that `TOKEN=$(streambus token create ...)` captures it. */
export async function createTokenEntry(invocation: Invocation, options: TokenOptions): Promise<void> {
  const { addTo } = options
  const { token, tokenHash } = createToken()
  const usesStreams = options.roles.some((role) => role !== 'metrics')
  const generated = {
    tokenHash: `sha256:${tokenHash}`,
    ...(usesStreams && { ticketKey: `ed25519:${await ticketKeyOf(token)}` }),
    scramKeys: `v1:${scramKeysOf(token)}`,
    ...(options.expiresIn !== undefined && { expires: timeAfter(options.expiresIn) }),
  }
  const text = entryText(options, generated)
  await refuseWrongOptions(text)
  if (addTo !== undefined) await addEntry(addTo, text)
  if (invocation.isJson) {
    const { name, roles, topics, groups } = options
    return printJson({ name, token, ...generated, roles, topics, groups, addedTo: addTo })
  }
  if (addTo === undefined) printStderr(`Add this to the broker's tokens file:\n\n${text}`)
  else printStderr(`added ${options.name} to ${addTo}; a running broker reads the file again by itself`)
  printStderr('The token. It is stored nowhere, so copy it now:')
  printLine(token)
}

const longestLifeMs = 36_500 * 86_400_000

function timeAfter(duration: string): string {
  const lifeMs = parseQuantity(duration, 'ms') ?? 0
  if (lifeMs > 0 && lifeMs <= longestLifeMs) return timeText(Math.ceil((Date.now() + lifeMs) / 1000) * 1000)
  throw new StreamBusError('USAGE', `--expires-in is ${duration}`, { remedy: 'Use a duration such as 12h or 90d.' })
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replace('.000', '')
}

function entryText(
  { name, roles, topics, groups = [], certificateName }: TokenOptions,
  generated: Readonly<Record<string, string>>,
): string {
  const lines = [`- name: ${quoted(name)}`, ...Object.entries(generated).map(([key, text]) => `  ${key}: ${text}`)]
  if (certificateName !== undefined) lines.push(`  certificateName: ${quoted(certificateName)}`)
  lines.push(`  roles: [${roles.map(quoted).join(', ')}]`)
  if (topics.length > 0) lines.push(`  topics: [${topics.map(quoted).join(', ')}]`)
  if (groups.length > 0) lines.push(`  groups: [${groups.map(quoted).join(', ')}]`)
  return `${lines.join('\n')}\n`
}

/** Formats a YAML string, quoted if it could be parsed as something else. */
function quoted(text: string): string {
  const isPlain = /^[A-Za-z][\w.-]*$/.test(text) && !/^(true|false|null|yes|no|on|off)$/i.test(text)
  return isPlain ? text : JSON.stringify(text)
}

/** Validates the options by the rules of the tokens file. Throws USAGE. */
async function refuseWrongOptions(text: string): Promise<void> {
  try {
    await parseTokens(text, '')
  } catch (cause) {
    const { message } = StreamBusError.from(cause)
    throw new StreamBusError('USAGE', message.replace(/^:\d+:\d+: /gm, ''), {
      cause,
      remedy: 'Example: --name orders-app --roles produce,consume --topics orders.',
    })
  }
}

/** Throws INVALID_CONFIG rather than append to a file that is already invalid. */
async function addEntry(file: string, entry: string): Promise<void> {
  const bytes = readIfThere(file)
  const before = configText(bytes, file)
  const isBlank = !/^[^#\s]/m.test(before)
  if (!isBlank) await parseTokens(before, file)
  const joint = before === '' || before.endsWith('\n') ? '' : '\n'
  // Validate the result too, because an entry can't be appended to a list in brackets.
  await parseTokens(`${before}${joint}${entry}`, file)
  appendFileSync(file, savedLike(bytes, `${joint}${entry}`), { mode: 0o600 })
  if ((statSync(file).mode & 0o004) !== 0)
    printStderr(`every user of this machine can read ${file}; fix that with: chmod 640 ${file}`)
}

/** Converts the text to the encoding and line endings of the file that it is appended to. */
function savedLike(file: Buffer, text: string): Buffer {
  const [encoding = 'utf-8'] = markOf(file) ?? []
  const lines = file.includes('\r') ? text.replaceAll('\n', '\r\n') : text
  if (encoding === 'utf-8') return Buffer.from(lines)
  const bytes = Buffer.from(lines, 'utf16le')
  return encoding === 'utf-16be' ? bytes.swap16() : bytes
}

function readIfThere(file: string): Buffer {
  try {
    return readFileSync(file)
  } catch (cause) {
    const { code } = cause as { code?: string }
    if (code === 'ENOENT') return Buffer.alloc(0)
    throw new StreamBusError('USAGE', `${file} can't be read (${code})`, { cause, remedy: 'Check the path.' })
  }
}

export function readEntries(file: string): Promise<TokenEntry[]> {
  const text = configText(readIfThere(file), file)
  if (text === '')
    throw new StreamBusError('USAGE', `${file} is empty or does not exist`, { remedy: 'Check the path.' })
  return parseTokens(text, file)
}

export async function listTokens(invocation: Invocation, file: string): Promise<void> {
  const entries = await readEntries(file)
  if (invocation.isJson) return printJson(entries.map(shown))
  const rows = entries.map((entry) => {
    const { name, roles, topics, groups = [], tokenHash, certificateName } = shown(entry)
    const prefixes = [topics.join(',') || '-', groups.join(',') || '-']
    return [name, roles.join(','), ...prefixes, tokenHash?.slice(0, 15) ?? '-', certificateName ?? '-', expiryOf(entry)]
  })
  printTable(['NAME', 'ROLES', 'TOPICS', 'GROUPS', 'TOKEN HASH', 'CERTIFICATE', 'EXPIRES'], rows)
  printStderr(countOf(entries.length, 'token'))
}

function expiryOf({ expiresAtMs }: TokenEntry): string {
  if (expiresAtMs === undefined) return 'never'
  return `${timeText(expiresAtMs)}${expiresAtMs <= Date.now() ? ' (expired)' : ''}`
}

function shown(entry: TokenEntry): TokenEntry {
  const { tokenHash } = entry
  return { ...entry, scramKeys: undefined, tokenHash: tokenHash === undefined ? undefined : `sha256:${tokenHash}` }
}

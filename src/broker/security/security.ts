/**
 * The broker's certificates and tokens, read at startup and whenever they change.
 * Runs on: main. Touches: the files of certificates and tokens.
 * At startup, any problem keeps the broker from starting. Later, a problem is logged and the old values stay in effect.
 */
import { readFile, stat } from 'node:fs/promises'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { beforeReloadDetails } from '../inspection/redaction.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type TokenEntry, TokenTable } from '#core/frontend/auth/token-table.js'
import { eventLoop } from '../gateway/event-loop.js'
import { tokenHashing } from '../gateway/token-hashing.js'
import type { TlsMaterial } from '../gateway/transport.js'
import { advertisedNames } from '../config/advertised-names.js'
import { ConfigError } from '../config/config-problems.js'
import { configText } from '../config/config-text.js'
import { FileWatch, signatureOf } from '../config/file-watch.js'
import { auditSinkOf, type Log } from '../process/log-sink.js'

/** Receives new tokens and certificates. */
export interface SecurityListener {
  replaceTokens(table: TokenTable): void
  replaceTls(material: TlsMaterial): Promise<void>
}

const dayMs = 86_400_000
const weekMs = 7 * dayMs
const warnBeforeMs = 30 * dayMs
const maxTokensBytes = 64 << 20
/** The mode bit that lets every user read a file. The key and the tokens file should be private to the broker. */
const othersMayRead = 0o004

export class Security {
  private readonly config: BrokerConfig
  private readonly log: Log
  private currentTls: TlsMaterial | undefined
  private currentTokens: TokenTable | undefined
  private expiringEntries: readonly TokenEntry[] = []
  private watch: FileWatch | undefined
  private filesAtReading = ''
  private expiryCheck: NodeJS.Timeout | undefined
  private reloading: Promise<void> = Promise.resolve()
  private secured: SecurityListener | undefined

  private constructor(config: BrokerConfig, log: Log) {
    this.config = config
    this.log = log
  }

  /** Throws INVALID_CONFIG, INVALID_CERTIFICATE. */
  static async load(config: BrokerConfig, log: Log): Promise<Security> {
    const security = new Security(config, log)
    security.filesAtReading = await signatureOf(security.files())
    security.currentTls = await security.readTls()
    security.currentTokens = await security.readTokens()
    await security.warnOfLooseFiles()
    security.warnOfExpiry()
    return security
  }

  get tls(): TlsMaterial | undefined {
    return this.currentTls
  }

  /** Undefined if clients need no token. */
  get tokens(): TokenTable | undefined {
    return this.currentTokens
  }

  /** Starts watching the files, and reports changes to `secured`. */
  start(secured: SecurityListener): void {
    this.secured = secured
    this.expiryCheck = setInterval(() => {
      this.warnOfExpiry()
      this.warnOfExpiringTokens()
    }, dayMs).unref()
    const files = this.files()
    if (files.length === 0) return
    this.watch = new FileWatch(files, this.filesAtReading, () => void this.reload('a file changed'))
  }

  stop(): void {
    this.secured = undefined
    this.watch?.stop()
    clearInterval(this.expiryCheck)
  }

  private files(): string[] {
    const { tlsCertificateFile, tlsKeyFile, tlsClientCaFile, tokensFile } = this.config
    return [tlsCertificateFile, tlsKeyFile, tlsClientCaFile, tokensFile].filter((file) => file !== '')
  }

  /** Reads all files again, and resolves when done. A problem is logged, and the old values stay in effect. */
  reload(why: string): Promise<void> {
    this.reloading = this.reloading.then(async () => {
      await this.reloadTls(why)
      await this.reloadTokens(why)
      await this.warnOfLooseFiles()
    })
    return this.reloading
  }

  private async reloadTls(why: string): Promise<void> {
    if (this.currentTls === undefined) return
    try {
      const material = await this.readTls()
      if (material === undefined || isSame(material, this.currentTls)) return
      await this.secured?.replaceTls(material)
      this.currentTls = material
      const until = new Date(material.expiresAtMs).toISOString()
      this.log.info(`${why}: new connections get the certificate that is valid until ${until}`)
      this.auditReload('ReloadCertificates', { validUntil: until })
      this.warnOfExpiry()
    } catch (error) {
      this.logReloadFailure(why, 'the certificates', error)
    }
  }

  private async reloadTokens(why: string): Promise<void> {
    if (this.currentTokens === undefined || this.config.tokensFile === '') return
    try {
      const table = (await this.readTokens())!
      this.currentTokens = table
      this.secured?.replaceTokens(table)
      this.log.info(`${why}: ${table.entryCount} tokens are in force`)
      this.auditReload('ReloadTokens', { entries: table.entryCount })
    } catch (error) {
      this.logReloadFailure(why, 'the tokens', error)
    }
  }

  private logReloadFailure(why: string, what: string, error: unknown): void {
    const { message, remedy } = StreamBusError.from(error)
    this.log.error(`${why}, but ${what} are ${beforeReloadDetails.ofSecurity}: ${message}. ${remedy}`)
  }

  private auditReload(operation: string, details: Readonly<Record<string, unknown>>): void {
    const what = { resource: 'cluster', resourceName: '', outcome: 'done', details } as const
    auditSinkOf(this.log).audit({ principal: 'operator', address: '', operation, ...what })
  }

  /** Loads Node's TLS module only if TLS is configured. */
  private async readTls(): Promise<TlsMaterial | undefined> {
    const { tlsCertificateFile, tlsKeyFile, tlsClientCaFile } = this.config
    if (tlsCertificateFile === '' && tlsKeyFile === '' && tlsClientCaFile === '') return undefined
    const { readTls, uncertifiedNames } = await import('./tls-files.js')
    const material = (await readTls(this.config, Date.now()))!
    const lacking = uncertifiedNames(material, advertisedNames(this.config))
    if (lacking.length > 0 && material.certificate !== this.currentTls?.certificate) {
      const names = material.names.slice(0, 5).join(', ') || 'no name'
      this.log.warn(
        `clients are sent to ${lacking.join(' and ')}, but will refuse the certificate ${tlsCertificateFile}, ` +
          `which is for ${names}; make another with \`streambus certificate create ${lacking.join(',')}\``,
      )
    }
    return material
  }

  private async readTokens(): Promise<TokenTable | undefined> {
    const { tokensFile, tokenEntries } = this.config
    if (tokensFile === '' && tokenEntries === '') return undefined
    if (tokensFile !== '' && tokenEntries !== '') {
      const message = 'tokensFile and tokenEntries are both set'
      throw new ConfigError([{ place: '', message }], 'Leave one of them out.')
    }
    const isFile = tokensFile !== ''
    const text = isFile ? configText(await readTokensFile(tokensFile), tokensFile) : tokenEntries
    // Load the YAML parser only here, because most brokers don't need it.
    const { parseTokens } = await import('./tokens-file.js')
    const entries = await parseTokens(text, isFile ? tokensFile : 'tokenEntries')
    this.warnOfUselessNames(entries)
    this.expiringEntries = entries.filter(({ expiresAtMs }) => expiresAtMs !== undefined)
    this.warnOfExpiringTokens()
    return TokenTable.inTurns(entries, tokenHashing, eventLoop)
  }

  private warnOfUselessNames(entries: readonly TokenEntry[]): void {
    if (this.config.tlsClientCaFile !== '') return
    const names = entries.filter(({ certificateName }) => certificateName !== undefined).map(({ name }) => name)
    if (names.length === 0) return
    const who = names.slice(0, 5).join(', ')
    this.log.warn(`tlsClientCaFile is not set: the certificateName of ${who} lets nobody in`)
  }

  private async warnOfLooseFiles(): Promise<void> {
    for (const key of ['tlsKeyFile', 'tokensFile', 'clusterSecretFile'] as const) {
      const file = this.config[key]
      if (file === '' || process.platform === 'win32') continue
      const mode = await stat(file).then(
        (found) => found.mode,
        () => 0,
      )
      if ((mode & othersMayRead) === 0) continue
      this.log.warn(`${key}: everybody on this machine can read ${file}; chmod 640 or 600 it`)
    }
  }

  private warnOfExpiringTokens(): void {
    const nowMs = Date.now()
    const soon = this.expiringEntries.filter(
      ({ expiresAtMs = 0 }) => expiresAtMs > nowMs && expiresAtMs < nowMs + weekMs,
    )
    if (soon.length === 0) return
    const names = soon.slice(0, 5).map(({ name }) => name)
    const more = soon.length > names.length ? ` and ${soon.length - names.length} more` : ''
    this.log.warn(`these tokens expire within a week: ${names.join(', ')}${more}; see \`streambus token list\``)
  }

  private warnOfExpiry(): void {
    if (this.currentTls === undefined) return
    const { outdatedAuthorities = [] } = this.currentTls
    if (outdatedAuthorities.length > 0) {
      const names = outdatedAuthorities.slice(0, 5).join('; ')
      this.log.warn(`tlsClientCaFile: these authorities aren't valid today, so their clients are refused: ${names}`)
    }
    const leftMs = this.currentTls.expiresAtMs - Date.now()
    if (leftMs > warnBeforeMs) return
    const when = leftMs < 0 ? 'has expired' : `expires in ${Math.floor(leftMs / dayMs)} days`
    this.log.warn(`the certificate ${this.config.tlsCertificateFile} ${when}; renew it: the broker reads it by itself`)
  }
}

function isSame(one: TlsMaterial, other: TlsMaterial): boolean {
  return one.certificate === other.certificate && one.key === other.key && one.clientCa === other.clientCa
}

async function readTokensFile(file: string): Promise<Buffer> {
  try {
    const { size } = await stat(file)
    if (size <= maxTokensBytes) return await readFile(file)
  } catch (cause) {
    const { code } = cause as { code?: string }
    const why = code === 'ENOENT' ? 'does not exist' : `can't be read (${code})`
    throw new ConfigError(
      [{ place: 'tokensFile', message: `${file} ${why}` }],
      `Check the path; \`streambus token create --name admin --roles admin --add-to ${file}\` makes the file.`,
    )
  }
  throw new ConfigError([{ place: 'tokensFile', message: `${file} is larger than ${maxTokensBytes} bytes` }])
}

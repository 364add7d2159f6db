/**
 * Finds what a start on this machine would refuse or warn about, for `config check` and `doctor`. It applies the
 * start's own rules, and then checks the ports and the data folder as a start would. A broker may already be running.
 * Runs on: main. Touches: the probes, the configured files and ports; reads the data folder.
 */
import { X509Certificate } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { brokerLockName, brokerMetaName, clusterDataFormat, parseBrokerMeta } from '#core/base/config/broker-meta.js'
import { checkFolderIsUnused, checkFolderOwner } from '#core/cluster/metadata/data-folder-rules.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import { silentLog } from '#src/broker/process/log-sink.js'
import { processOnPort } from '#src/broker/process/port-owner.js'
import { defaultShardCount } from '#src/broker/config/shard-count.js'
import { evaluateStartChecks, type PortKey, portKeysOf, type Refusal } from '#src/broker/start-checks.js'
import { shardCountFor } from '#src/broker/cluster/cluster-config.js'
import { writableCheck } from './disk-checks.js'
import type { Finding } from './finding.js'
import { type Listener, probeListener } from './listener-probe.js'
import { frontEndCheck } from './machine-checks.js'
import type { Probes } from './probes.js'

export interface StartDryRun {
  readonly refusals: readonly Refusal[]
  readonly warnings: readonly string[]
  /** The configured certificate, if it is usable. */
  readonly certificate: X509Certificate | undefined
  /** The broker that is listening on the configured port. */
  readonly running: RunningBroker | undefined
}

export interface RunningBroker extends Listener {
  /** HOST:PORT on this machine. */
  readonly address: string
  /** Undefined if this user can't see the process. */
  readonly pid: number | undefined
  /** True if it is known to use a data folder other than the configured one. */
  readonly isAnother: boolean
}

export async function dryRunStart(probes: Probes, config: BrokerConfig): Promise<StartDryRun> {
  const warnings: string[] = []
  const verdict = await evaluateStartChecks(config, { ...silentLog, warn: (text) => warnings.push(text) })
  await verdict.warned
  const pem = verdict.security?.tls?.certificate
  const certificate = pem === undefined ? undefined : new X509Certificate(pem)
  const folder = resolve(config.dataFolder)
  const ports = await tryPorts(probes, config, certificate)
  const refusals = [
    ...verdict.refusals,
    ...refusalOf('front end', () => checkUws(probes, config)),
    ...refusalOf('data folder', () => checkDataFolder(probes, config, folder)),
    ...refusalOf('configuration', () => checkJournals(probes, config, folder)),
    ...ports.refusals,
  ]
  const user = liveHolderOf(config)
  if (user !== undefined && ports.running?.isAnother !== false) {
    warnings.push(`the broker with pid ${user} is using the data folder ${folder}; stop it before the start`)
  }
  return { refusals, warnings, certificate, running: ports.running }
}

export function wantedShardsOf(probes: Probes, { shards }: BrokerConfig): number {
  return shards > 0 ? shards : defaultShardCount(probes.cores()?.length)
}

function refusalOf(check: string, rule: () => void): Refusal[] {
  try {
    rule()
    return []
  } catch (error) {
    return [{ check, error: StreamBusError.from(error) }]
  }
}

function throwIfFailed({ status, found, remedy = '' }: Finding): void {
  if (status === 'fail') throw new StreamBusError('INVALID_CONFIG', found, { remedy })
}

function checkUws(probes: Probes, config: BrokerConfig): void {
  if (config.frontEnd !== 'uws') return
  throwIfFailed(frontEndCheck(probes, config))
  const marked = [config.tlsCertificateFile, config.tlsKeyFile].find((file) => /^[\xef\xfe\xff]/.test(textOf(file)))
  if (marked === undefined) return
  throw new StreamBusError('INVALID_CERTIFICATE', `uWebSockets.js can't read ${marked}: it has a byte order mark`, {
    remedy: 'Save it as UTF-8 without one, or set frontEnd: ws.',
  })
}

function checkDataFolder(probes: Probes, { brokerId, clusterPeers }: BrokerConfig, folder: string): void {
  const existing = probes.existingFolder(folder)
  const unusable = (why: string) =>
    new StreamBusError('DATA_FOLDER_UNUSABLE', `the data folder ${folder} can't be used: ${why}`, {
      remedy: 'Set dataFolder to a folder that the user of the broker may read and write.',
    })
  if (statSync(existing, { throwIfNoEntry: false })?.isDirectory() === false) throw unusable(`${existing} is a file`)
  throwIfFailed(writableCheck(probes, folder))
  const path = `${folder}/${brokerMetaName}`
  try {
    if (!existsSync(path)) return checkFolderIsUnused(folder, (one) => (existsSync(one) ? readdirSync(one) : []))
    const known = parseBrokerMeta(readFileSync(path, 'utf8'), path)
    checkFolderOwner(folder, known, { brokerId, hasClusterPeers: clusterPeers.length > 0 })
  } catch (error) {
    throw StreamBusError.is(error) ? error : unusable(StreamBusError.from(error).message)
  }
}

/** An existing cluster keeps its slot count in its metadata, and has at least one slot. */
function checkJournals(probes: Probes, config: BrokerConfig, folder: string): void {
  if (config.clusterPeers.length === 0) return
  const wanted = wantedShardsOf(probes, config)
  const isMember = textOf(`${folder}/${brokerMetaName}`).includes(`\nformat ${clusterDataFormat}\n`)
  shardCountFor(config.clusterSlots || (isMember ? 1 : wanted), wanted, config.journalMemoryBytes)
}

async function tryPorts(probes: Probes, config: BrokerConfig, certificate: X509Certificate | undefined) {
  const refusals: Refusal[] = []
  let running: RunningBroker | undefined
  // Even without a fixed port, the host must be tried.
  for (const key of new Set<PortKey>(['port', ...portKeysOf(config)])) {
    const error = await probes.whyNotListen(config.host, config[key])
    if (error === undefined) continue
    if (error.name !== 'ADDRESS_IN_USE') return { refusals: [{ check: 'port', error }], running }
    const owner = processOnPort(config[key])
    if (key === 'port') running = await brokerAt(config, certificate, owner?.pid)
    if (running !== undefined && owner?.pid === running.pid) continue
    if (owner !== undefined && owner.pid === lockHolderOf(config)) continue
    const who = owner === undefined ? 'another process' : `${owner.name} (pid ${owner.pid})`
    const message = error.message.replace(/^port/, key).replace('another process', who)
    refusals.push({ check: 'port', error: new StreamBusError(error.name, message, { remedy: error.remedy }) })
  }
  return { refusals, running }
}

/** Tries with and without TLS, because the running broker's settings may differ from the configuration. */
async function brokerAt(
  config: BrokerConfig,
  certificate: X509Certificate | undefined,
  pid: number | undefined,
): Promise<RunningBroker | undefined> {
  const address = localAddressOf(config)
  const holder = lockHolderOf(config)
  const isAnother = holder === undefined || (pid !== undefined && pid !== holder)
  const hasTls = config.tlsCertificateFile !== ''
  for (const isSecure of [hasTls, !hasTls]) {
    const listener = await probeListener(address, isSecure)
    const wantsCertificate = config.tlsClientCaFile !== '' && isSameCertificate(listener.certificate, certificate)
    if (listener.isBroker || wantsCertificate) return { ...listener, address, pid, isAnother }
  }
  return undefined
}

export function isSameCertificate(one: X509Certificate | undefined, other: X509Certificate | undefined): boolean {
  return one !== undefined && one.fingerprint256 === other?.fingerprint256
}

export function localAddressOf({ host, port }: BrokerConfig): string {
  return addressText({ host: host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host, port })
}

/** Returns the pid of the broker that holds the data folder's lock, or held it when it was killed. */
function lockHolderOf({ dataFolder }: BrokerConfig): number | undefined {
  return Number.parseInt(textOf(`${dataFolder}/${brokerLockName}`), 10) || undefined
}

/**
 * Returns the lock holder's pid only if that process is running, by comparing the start time in the lock with /proc.
 */
function liveHolderOf({ dataFolder }: BrokerConfig): number | undefined {
  const [pid = '', startTicks = ''] = textOf(`${dataFolder}/${brokerLockName}`).split(' ')
  const stat = textOf(`/proc/${Number(pid)}/stat`)
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] === startTicks ? Number(pid) : undefined
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'latin1')
  } catch {
    // Other checks report the files that must be readable.
    return ''
  }
}

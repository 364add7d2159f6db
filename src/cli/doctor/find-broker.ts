/**
 * Finds the broker that `doctor` should check, and queries it as far as the given credentials allow.
 * Runs on: main. Touches: the client, the broker's health routes.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import { isCertifiedFor } from '#src/broker/security/tls-files.js'
import type { ConnectOptions } from '#src/client/index.js'
import { defaultServer, parseServerAddress } from '#src/client/server-address.js'
import { printable } from '#src/terminal/text-width.js'
import { addressChecks } from './address-check.js'
import { type Answer, askBroker, brokerCheck } from './broker-checks.js'
import { type Finding, ok, warn } from './finding.js'
import { probeListener } from './listener-probe.js'
import type { Probes } from './probes.js'
import { isSameCertificate, localAddressOf, type StartDryRun } from './start-dry-run.js'

export interface FoundBroker {
  readonly findings: readonly Finding[]
  /** Undefined if the broker wasn't asked, or didn't answer. */
  readonly answer?: Answer | undefined
  /** For the commands in remedies. */
  readonly server: string
}

/** The default address in `target` means the broker that the configuration would run. */
export async function findBroker(
  probes: Probes,
  config: BrokerConfig,
  dryRun: StartDryRun,
  target: ConnectOptions,
): Promise<FoundBroker> {
  const found = await askChosen(probes, config, dryRun, target)
  const notReady = dryRun.running?.notReady
  if (notReady === undefined) return found
  const unready = warn('readiness', `on this machine: ${printable(notReady.message)}`, printable(notReady.remedy))
  return { ...found, findings: [...found.findings, unready] }
}

async function askChosen(
  probes: Probes,
  config: BrokerConfig,
  dryRun: StartDryRun,
  target: ConnectOptions,
): Promise<FoundBroker> {
  const { servers = [] } = target
  const isOwn = (one: string): boolean => one.replace(/^\w+:\/\/|:\d+$/g, '') === config.advertisedHost
  const server = servers.find(isOwn) ?? servers[0] ?? defaultServer
  if (server === defaultServer) return askOwn(probes, config, dryRun, target)
  const answer = await answerOf({ ...target, servers: [server] }, probes)
  const isUntrusted = answer instanceof StreamBusError && answer.name === 'TLS_HANDSHAKE_FAILED'
  if (isUntrusted && target.tls?.ca === undefined && (await showsOwnCertificate(server, dryRun))) {
    return { ...(await askOwn(probes, config, dryRun, target)), server }
  }
  const found = judged(answer, server, true)
  return { ...found, findings: [...found.findings, ...(await addressChecks(found.answer?.brokers ?? [], target))] }
}

async function showsOwnCertificate(server: string, { certificate, running }: StartDryRun): Promise<boolean> {
  const { host, hostname } = new URL(parseServerAddress(server).url)
  if (running === undefined || certificate === undefined || !isCertifiedFor(certificate, hostname)) return false
  return isSameCertificate((await probeListener(host, true)).certificate, certificate)
}

async function askOwn(
  probes: Probes,
  config: BrokerConfig,
  { running, certificate }: StartDryRun,
  { tls, ...target }: ConnectOptions,
): Promise<FoundBroker> {
  const address = localAddressOf(config)
  if (running === undefined) return { findings: [ok('broker', `none runs at ${address}`)], server: address }
  const { advertisedHost, advertisedPort, port } = config
  const advertised = { host: advertisedHost, port: advertisedPort || port }
  const isSecure = running.certificate !== undefined
  const server = isSecure ? `wss://${advertisedHost === '' ? address : addressText(advertised)}` : address
  const only = (finding: Finding) => ({ findings: [finding], server })
  if (isSecure && !isSameCertificate(running.certificate, certificate)) {
    const remedy = "Pass that broker's configuration with --config, or its address with --server and --tls-ca."
    return only(warn('broker', `one answers at ${address}, with a certificate that is not the configured one`, remedy))
  }
  if (config.tlsClientCaFile !== '' && tls?.cert === undefined) {
    return only(ok('broker', `${address} answers; to check more, pass --tls-cert and --tls-key`))
  }
  // The local port has just presented the configured certificate, which is stronger proof than an authority's
  // signature.
  const trust = isSecure ? { tls: { ...tls, rejectUnauthorized: false } } : {}
  const answer = await answerOf({ ...target, ...trust, servers: [isSecure ? `wss://${address}` : address] }, probes)
  // A broker that is waiting for its cluster accepts no clients.
  if (running.notReady && answer instanceof StreamBusError && answer.retriable)
    return only(ok('broker', `${address} answers`))
  return { ...judged(answer, address, false), server }
}

function judged(answer: Answer | StreamBusError, server: string, isAsked: boolean): FoundBroker {
  const findings = [brokerCheck(answer, server, isAsked)]
  return { findings, answer: answer instanceof StreamBusError ? undefined : answer, server }
}

async function answerOf(options: ConnectOptions, { nowMs }: Probes): Promise<Answer | StreamBusError> {
  try {
    return await askBroker(options, nowMs)
  } catch (error) {
    return StreamBusError.from(error)
  }
}

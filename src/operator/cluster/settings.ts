/**
 * Derives the brokers' settings from a spec, and checks them by the broker's own rules.
 * Runs on: the operator. Touches: nothing.
 */
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import type { ConfigRow } from '#core/base/config/config-row.js'
import { settingsOfOneBroker } from '#core/base/config/setting-sources.js'
import { combine, valueOfText } from '#src/broker/config/config-layers.js'
import { messageOf } from '../reporter.js'
import { amountOf, type Cluster, type ClusterSpec, type Texts, textsOf } from '../resources.js'
import { forBroker, idsBelow, podDomainOf, ports } from './addresses.js'
import { founderCountOf, isSingle } from './single-broker.js'

export const mounts = {
  data: '/var/lib/streambus',
  tls: '/etc/streambus/tls',
  brokers: '/etc/streambus/brokers',
  'archive-key': '/etc/streambus/archive',
  archive: '/var/lib/streambus-archive',
  tmp: '/tmp',
} as const

const rows = new Map<string, ConfigRow>(Object.entries(brokerConfigRows))

const reserved: readonly (readonly [keys: RegExp, remedy: string])[] = [
  [/^(archiveUrl|archiveKeyFile)$/, 'use spec.backup'],
  [/^peerArchiveUrl$/, 'for a standby region, use the plain files in deploy/kubernetes'],
  [/^clusterSlots$/, 'use spec.slots'],
  [/^kafka\w*(Port|Address)$/, 'use spec.kafka and spec.external'],
  [/^grpcPort/, 'use spec.grpc'],
  [/^tls(Certificate|Key)File$/, 'use spec.tls'],
  [/^tlsClientCaFile$/, "remove it, because the kubelet's probes have no certificate"],
  [/^(tokensFile|tokenEntries)$/, 'create a StreamBusUser'],
  [/^(brokerId|dataFolder|host|port|peerPort|rack|allowInsecure|advertised\w+|cluster(Peers|Secret\w*))$/, 'remove it'],
]

/** A value of `allowedHosts` for the whole cluster would hide each pod's own address. */
function isLive(key: string): boolean {
  return rows.get(key)?.restart === false && !settingsOfOneBroker.includes(key) && key !== 'allowedHosts'
}

/** These are stored in the cluster's metadata, and apply without a restart. */
export function liveSettingsOf(spec: ClusterSpec): Texts {
  return Object.fromEntries(Object.entries(textsOf(spec.config)).filter(([key]) => isLive(key)))
}

export function restartSettingsOf(spec: ClusterSpec): Texts {
  return Object.fromEntries(Object.entries(textsOf(spec.config)).filter(([key]) => !isLive(key)))
}

/** The settings that are the same in each pod's environment. */
export function podSettingsOf(cluster: Cluster): Texts {
  const { spec, metadata } = cluster
  const { backup, resources } = spec
  const cores = Math.floor(amountOf(resources.requests?.['cpu'] ?? resources.limits?.['cpu']))
  const founders = idsBelow(founderCountOf(spec))
  return textsOf({
    shards: Math.min(spec.slots, Math.max(1, cores - 1)),
    pinShards: false,
    ...restartSettingsOf(spec),
    // The volume's root belongs to root, and may hold lost+found.
    dataFolder: `${mounts.data}/data`,
    ...(!isSingle(spec) && {
      clusterPeers: founders.map((id) => `${metadata.name}-${id}.${podDomainOf(cluster)}:${ports.peers}`),
      clusterSlots: spec.slots,
      clusterSecretFile: `${mounts.brokers}/secret`,
    }),
    tokensFile: `${mounts.brokers}/tokens.yaml`,
    tlsCertificateFile: `${mounts.tls}/tls.crt`,
    tlsKeyFile: `${mounts.tls}/tls.key`,
    ...(spec.grpc && { grpcPort: ports.grpc }),
    ...(spec.kafka && { kafkaPort: ports.kafka }),
    ...(spec.external?.kafkaAddress && { kafkaExternalPort: ports['kafka-external'] }),
    ...(backup && { archiveUrl: backup.url ?? `${mounts.archive}/${metadata.name}` }),
    ...(backup?.keySecretName && { archiveKeyFile: `${mounts['archive-key']}/key` }),
  })
}

/** Returns what is wrong with a spec that its schema has accepted. */
export function specFault(cluster: Cluster): string | undefined {
  const { config = {}, external, brokers } = cluster.spec
  for (const key of Object.keys(config)) {
    const [, remedy] = reserved.find(([keys]) => keys.test(key)) ?? []
    if (remedy !== undefined) return `spec.config: ${key} is reserved for the operator; ${remedy}`
  }
  const lastAddress = forBroker(external?.kafkaAddress ?? '', cluster, brokers - 1)
  if (Number(lastAddress.split(':')[1]) > 65_535) {
    return `spec.external.kafkaAddress gives broker ${brokers - 1} the address ${lastAddress}; use ports up to 65535`
  }
  const texts = Object.entries({ ...podSettingsOf(cluster), ...liveSettingsOf(cluster.spec) })
  const values = texts.map(([key, text]) => [key, rows.has(key) ? valueOfText(text, rows.get(key)!) : text])
  const placeOf = (key: string): { place: string } => ({ place: key === 'archiveUrl' ? 'spec.backup' : 'spec.config' })
  try {
    combine(undefined, [{ layer: 'option', values: Object.fromEntries(values), placeOf }], [])
    return undefined
  } catch (error) {
    return messageOf(error).replaceAll('\n', '; ')
  }
}

const specTerms: readonly (readonly [RegExp, string])[] = [
  [/archiveKeyFile/g, 'spec.backup.keySecretName'],
  [/the archiveUrl of/g, 'the archive of'],
  [/archiveUrl/g, 'spec.backup'],
  [/,? and restart the brokers?/g, ''],
  [/--config /g, 'spec.restore.topicConfig: '],
  [/--at\b/g, 'spec.restore.time'],
  [/--from\b/g, 'spec.restore.from'],
  [/containers\[\d+]\.image: Required value/, "$& (the broker's container is named broker)"],
]

/** Rewrites the remedies of brokers, which name their own settings and options. */
export function inSpecTerms(message: string): string {
  return specTerms.reduce((text, [term, field]) => text.replace(term, field), message)
}

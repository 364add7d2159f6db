/**
 * What the brokers of `cluster local` take from a configuration file and from the environment.
 * Runs on: main. Touches: the data folder, reading.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { BrokerConfig, BrokerConfigKey } from '#core/base/config/broker-config.js'
import { configKeys, type LoadedConfig } from '#src/broker/config/config-layers.js'

/** The ids, addresses and secret of the brokers, which the cluster chooses itself. */
const decidedByCluster = /^(brokerId|host|peerPort|cluster(Peers|Secret)|advertised|kafka(Advertised|External))/

export interface LocalSettings {
  /** Only the settings that were set explicitly. */
  readonly config: Partial<BrokerConfig>
  /** One warning for each ignored setting. */
  readonly warnings: readonly string[]
}

export function localSettingsOf(loaded: LoadedConfig): LocalSettings {
  const config: Record<string, unknown> = {}
  const warnings: string[] = []
  for (const key of configKeys) {
    const origin = loaded.origins[key]
    if (origin.layer === 'default' || (key === 'host' && loaded.config.host === '127.0.0.1')) continue
    const reason = origin.layer === 'option' ? undefined : reasonToIgnore(key, loaded.config)
    if (reason === undefined) config[key] = loaded.config[key]
    else warnings.push(`${origin.text}: ${key} is ignored, because ${reason}`)
  }
  return { config, warnings }
}

function reasonToIgnore(key: BrokerConfigKey, { port, dataFolder }: BrokerConfig): string | undefined {
  if (key.startsWith('tls')) return 'a local cluster has no TLS'
  if (decidedByCluster.test(key)) return 'a local cluster chooses it itself'
  if (key === 'port' && (port === 0 || port > 65_000)) return 'a local cluster needs a first port from 1 to 65000'
  if (key === 'dataFolder' && existsSync(join(dataFolder, 'journals'))) return `${dataFolder} is a broker's folder`
  return undefined
}

/**
 * Checks that a listener which other machines can reach is secure, unless `allowInsecure` is set.
 * Runs on: main, at the start. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isLoopbackAddress } from '#core/frontend/auth/addresses.js'
import { environmentNameOf } from './config-variables.js'

const firstToken = 'streambus token create --name admin --roles admin --add-to tokens.yaml'

/** Describes what the listener lacks to be secure. Empty if it lacks nothing. */
function lacksOf(config: BrokerConfig): string[] {
  const lacks: string[] = []
  if (config.tlsCertificateFile === '') lacks.push('no TLS (tlsCertificateFile, tlsKeyFile)')
  if (config.tokensFile === '' && config.tokenEntries === '') lacks.push('no tokens (tokensFile)')
  return lacks
}

/** Throws INSECURE_LISTENER. If an insecure listener is allowed, returns a warning to log at every start. */
export function checkListener(config: BrokerConfig): string | undefined {
  const { host, allowInsecure } = config
  const lacks = lacksOf(config)
  if (isLoopbackAddress(host) || lacks.length === 0) return undefined
  const what = `host is ${host}, which others can reach, and there are ${lacks.join(' and ')}`
  if (allowInsecure) return `allowInsecure: ${what}`
  const names = ['tlsCertificateFile', 'tlsKeyFile', 'tokensFile'].map(environmentNameOf).join(', ')
  throw new StreamBusError('INSECURE_LISTENER', what, {
    remedy:
      `Set tlsCertificateFile, tlsKeyFile and tokensFile (${names}); ` +
      `\`${firstToken}\` makes the first token. Or, where everybody who can reach it may read, write and delete ` +
      `everything: allowInsecure: true (${environmentNameOf('allowInsecure')}=true). See docs/operating/security.md.`,
  })
}

/**
 * The registry of the broker that a command talks to.
 * Runs on: main. Touches: a client, which finds a broker that answers and checks the login.
 */
import { parseServerAddress } from '#src/client/server-address.js'
import { RegistryHttp } from '#src/tools/registry/registry-http.js'
import type { Invocation } from '../environment.js'
import { renewingTarget } from '../renewing-target.js'
import { withBroker } from '../with-client.js'

export async function ownRegistry(invocation: Invocation): Promise<RegistryHttp> {
  const { url } = parseServerAddress(await withBroker(invocation, async ({ server }) => server))
  const { tls } = invocation.target()
  const { token } = renewingTarget(invocation)
  return new RegistryHttp({ url: `${url.replace(/^ws/, 'http')}v1/registry`, tls, token })
}

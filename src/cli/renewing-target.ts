/**
 * Lets a command outlast an OpenID provider's token, by reading --token-file again before the token expires.
 * Runs on: main. Touches: that file.
 */
import { statSync } from 'node:fs'
import type { ConnectOptions } from '#src/client/index.js'
import type { Invocation } from './environment.js'
import { tokenIn } from './target.js'

export function renewingTarget(invocation: Invocation): ConnectOptions {
  const { tokenFile } = invocation
  const target = invocation.target()
  // A pipe can be read only once.
  if (tokenFile === undefined || !target.token?.startsWith('ey') || !statSync(tokenFile).isFile()) return target
  let { token } = target
  // The file is empty while a shell rewrites it.
  return { ...target, token: () => (token = tokenIn(tokenFile) || token) }
}

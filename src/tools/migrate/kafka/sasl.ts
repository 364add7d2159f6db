/**
 * Logs in with PLAIN (RFC 4616) or SCRAM (RFC 5802).
 * Runs on: main. Touches: a new connection.
 */
import { createHash, createHmac, pbkdf2, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type ScramMechanism, scramMechanisms } from '#core/wire/kafka/scram-keys.js'
import type { KafkaConnection } from './connection.js'

export const saslMechanisms: readonly string[] = ['PLAIN', ...scramMechanisms.map(({ name }) => name)]

export interface SaslOptions {
  readonly mechanism: string
  readonly username: string
  readonly password: string
}

type Exchange = (message: string) => Promise<string>

/** Fewer iterations would let a fake broker crack the proof cheaply, and more would tie up this process. */
const [minIterations, maxIterations] = [4096, 1_000_000]

/** Returns the session's lifetime in milliseconds, or 0 if it doesn't expire. */
export async function logIn(connection: KafkaConnection, clusterName: string, sasl: SaslOptions): Promise<number> {
  const { mechanism, username, password } = sasl
  const { errorCode, mechanisms } = await connection.ask('SaslHandshake', { mechanism })
  if (errorCode !== 0) {
    const remedy =
      mechanisms.length > 0
        ? `Set sasl.mechanism to one that it offers: ${mechanisms.slice(0, 10).join(', ')}.`
        : 'This port expects no login. Use security.protocol PLAINTEXT or SSL, or another port.'
    throw new StreamBusError('UNSUPPORTED_SASL_MECHANISM', `${clusterName} doesn't offer ${mechanism}`, { remedy })
  }
  let lifetimeMs = 0
  const exchange: Exchange = async (message) => {
    const answer = await connection.ask('SaslAuthenticate', { authBytes: Buffer.from(message) })
    if (answer.errorCode !== 0) throw refused(`${clusterName} refused the login of "${username}"`)
    lifetimeMs = answer.sessionLifetimeMs
    return Buffer.from(answer.authBytes).toString()
  }
  const kind = scramMechanisms.find(({ name }) => name === mechanism)
  if (kind === undefined) await exchange(`\0${username}\0${password}`)
  else if (!(await scram(exchange, kind, sasl))) throw refused(`${clusterName} didn't prove that it knows the password`)
  return lifetimeMs
}

/** Returns false if the broker's challenge or signature was invalid. */
async function scram(exchange: Exchange, { hash, keyBytes }: ScramMechanism, sasl: SaslOptions): Promise<boolean> {
  const own = randomBytes(18).toString('hex')
  const first = `n=${sasl.username.replaceAll('=', '=3D').replaceAll(',', '=2C')},r=${own}`
  const challenge = await exchange(`n,,${first}`)
  const [, nonce = '', salt = '', count] = /^r=([^,]+),s=([^,]+),i=(\d+)/.exec(challenge) ?? []
  const iterations = Number(count)
  if (!nonce.startsWith(own) || !(iterations >= minIterations && iterations <= maxIterations)) return false
  const salted = await promisify(pbkdf2)(sasl.password, Buffer.from(salt, 'base64'), iterations, keyBytes, hash)
  const sign = (key: Buffer, text: string): Buffer => createHmac(hash, key).update(text).digest()
  const unproven = `c=biws,r=${nonce}`
  const conversation = `${first},${challenge},${unproven}`
  const clientKey = sign(salted, 'Client Key')
  const signature = sign(createHash(hash).update(clientKey).digest(), conversation)
  const proof = Buffer.from(clientKey.map((byte, index) => byte ^ signature[index]!))
  const final = await exchange(`${unproven},p=${proof.toString('base64')}`)
  return final.split(',')[0] === `v=${sign(sign(salted, 'Server Key'), conversation).toString('base64')}`
}

function refused(what: string): StreamBusError {
  const remedy = 'Check the user name, the password and the mechanism.'
  return new StreamBusError('SASL_AUTHENTICATION_FAILED', what, { remedy })
}

/**
 * The SASL mechanisms: PLAIN (RFC 4616), SCRAM (RFC 5802) and OAUTHBEARER (RFC 7628). All take tokens. Only SCRAM takes
 * passwords, because there the client runs the slow hash.
 * Runs on: Kafka worker. Touches: the system's generator of random numbers.
 */
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { refusalOfUser } from '#core/frontend/auth/authentication-failures.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import { type ScramMechanism, scramMechanisms } from '#core/wire/kafka/scram-keys.js'
import type { ScramAccount } from './credentials.js'
import type { KafkaThread } from './kafka-thread.js'

/** Answers one message of the client, or returns the token in it. Throws SASL_AUTHENTICATION_FAILED. */
export type SaslStep = (
  message: string,
) => { reply: string; next: SaslStep } | { reply: string; principal: Principal } | SentToken

export interface SentToken {
  readonly token: string
  /** The name that the client expects to get. */
  readonly actAs?: string | undefined
}

type SaslHost = Pick<KafkaThread, 'config' | 'credentials' | 'image'>

export const bearerMechanism = 'OAUTHBEARER'
export const otherUser = "a client can't act as another user"

/** Without tokens, PLAIN accepts any password. SCRAM can't: the broker has to prove that it knows the password too. */
export function mechanismsOf(host: SaslHost): Map<string, SaslStep> {
  const all = new Map<string, SaslStep>([['PLAIN', plain]])
  if (!host.credentials.authenticator.isRequired) return all
  for (const one of scramMechanisms) all.set(one.name, scram(one, host))
  if (host.config.oidcIssuers !== '') all.set(bearerMechanism, bearer)
  return all
}

function plain(message: string): SentToken {
  const [actAs, user, token, ...rest] = message.split('\0')
  if (token === undefined || rest.length > 0) throw failed('the PLAIN message is malformed')
  if (actAs !== '' && actAs !== user) throw failed(otherUser)
  return { token }
}

/** Extensions are ignored. */
function bearer(message: string): SentToken {
  const [header = '', ...pairs] = message.split('\x01')
  const [isHeader, actAs] = /^[ny],(?:a=([^,]*))?,$/.exec(header) ?? []
  const token = /^auth=Bearer +(\S+)\s*$/i.exec(pairs.find((pair) => pair.startsWith('auth=')) ?? '')?.[1]
  if (isHeader === undefined || token === undefined) throw failed('the OAUTHBEARER message is malformed')
  return { token, actAs: actAs && unescaped(actAs) }
}

function scram(mechanism: ScramMechanism, host: SaslHost): SaslStep {
  const { credentials } = host
  const { authenticator } = credentials
  const noKey = Buffer.alloc(mechanism.keyBytes)
  // An unknown name costs the same work as a known one.
  const noAccount = [{ principal: undefined, storedKey: noKey, serverKey: noKey }]
  return (first) => {
    const [, header = '', actAs, bare, name, own] =
      /^([ny],(?:a=([^,]*))?,)(n=([^,]+),r=([^,]+)(?:,.*)?)$/s.exec(first) ?? []
    if (name === undefined) throw failed('the first SCRAM message is malformed')
    if (actAs && actAs !== name) throw failed(otherUser)
    const nonce = `${own}${randomBytes(18).toString('hex')}`
    const { salt, iterations } = credentials.saltingOf(unescaped(name), mechanism, host.image().rows)
    const challenge = `r=${nonce},s=${salt.toString('base64')},i=${iterations}`
    const next: SaslStep = (final) => {
      const [, unproven, binding, echoed, proof = ''] = /^(c=([^,]*),r=([^,]*)(?:,.*)?),p=([^,]*)$/s.exec(final) ?? []
      // librdkafka before 2.6.1 repeats its own part of the nonce.
      const isFresh = echoed === nonce || echoed === `${own}${nonce}`
      if (binding !== base64(header) || !isFresh) throw failed("the final SCRAM message doesn't match the first")
      const accounts = credentials.accountsOf(unescaped(name), mechanism)
      for (const { principal, ...keys } of accounts.length > 0 ? accounts : noAccount) {
        const signature = verify(mechanism, keys, `${bare},${challenge},${unproven}`, Buffer.from(proof, 'base64'))
        if (signature === undefined || principal === undefined) continue
        const current = authenticator.again(principal)
        if (current === undefined) throw refusalOfUser(principal.name, authenticator.whyEnded(principal))
        return { reply: `v=${signature}`, principal: current }
      }
      throw failed(
        "the name, the password or the token is wrong, or the token's entry has no scramKeys. " +
          "A user with a password can't use its tokens for SCRAM",
      )
    }
    return { reply: challenge, next }
  }
}

/** Returns the broker's signature if the client's proof is right. */
function verify(
  { hash, keyBytes }: ScramMechanism,
  { storedKey, serverKey }: Omit<ScramAccount, 'principal'>,
  conversation: string,
  proof: Buffer,
): string | undefined {
  if (proof.length !== keyBytes || storedKey.length !== keyBytes) return undefined
  const signature = createHmac(hash, storedKey).update(conversation).digest()
  const clientKey = proof.map((byte, index) => byte ^ signature[index]!)
  if (!timingSafeEqual(createHash(hash).update(clientKey).digest(), storedKey)) return undefined
  return createHmac(hash, serverKey).update(conversation).digest('base64')
}

function unescaped(name: string): string {
  return name.replaceAll('=2C', ',').replaceAll('=3D', '=')
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64')
}

export function failed(why: string): StreamBusError {
  return new StreamBusError('SASL_AUTHENTICATION_FAILED', why)
}

/**
 * The SASL mechanisms: PLAIN (RFC 4616) and SCRAM (RFC 5802). In both, the password is a token.
 * Runs on: Kafka worker. Touches: the system's generator of random numbers.
 */
import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import { scramIterations, type ScramMechanism, scramMechanisms, scramSalt } from '#core/wire/kafka/scram-keys.js'
import type { Credentials } from './credentials.js'

/** Answers one message of the client. Throws SASL_AUTHENTICATION_FAILED. */
export type SaslStep = (message: string) => { reply: string; next: SaslStep } | { reply: string; principal: Principal }

/** Without tokens, PLAIN accepts any password. SCRAM can't: the broker has to prove that it knows the password too. */
export function mechanismsOf(credentials: Credentials): Map<string, SaslStep> {
  const all = new Map([['PLAIN', plain(credentials)]])
  if (credentials.authenticator.isRequired)
    for (const one of scramMechanisms) all.set(one.name, scram(one, credentials))
  return all
}

function plain({ authenticator }: Credentials): SaslStep {
  return (message) => {
    const [actAs, user, token, ...rest] = message.split('\0')
    if (token === undefined || rest.length > 0) throw failed('the PLAIN message is malformed')
    if (actAs !== '' && actAs !== user) throw failed("a client can't act as another user")
    return { reply: '', principal: authenticator.authenticate(token) }
  }
}

/** An unknown name costs the same work as a known one. */
const noAccount = [{ principal: undefined, keys: Buffer.alloc(192) }]

function scram(mechanism: ScramMechanism, credentials: Credentials): SaslStep {
  return (first) => {
    const [, header = '', actAs, bare, name, own] =
      /^([ny],(?:a=([^,]*))?,)(n=([^,]+),r=([^,]+)(?:,.*)?)$/s.exec(first) ?? []
    if (name === undefined) throw failed('the first SCRAM message is malformed')
    if (actAs && actAs !== name) throw failed("a client can't act as another user")
    const nonce = `${own}${randomBytes(18).toString('hex')}`
    const challenge = `r=${nonce},s=${base64(scramSalt)},i=${scramIterations}`
    const next: SaslStep = (final) => {
      const [, unproven, binding, echoed, proof = ''] = /^(c=([^,]*),r=([^,]*)(?:,.*)?),p=([^,]*)$/s.exec(final) ?? []
      // librdkafka before 2.6.1 repeats its own part of the nonce.
      const isFresh = echoed === nonce || echoed === `${own}${nonce}`
      if (binding !== base64(header) || !isFresh) throw failed("the final SCRAM message doesn't match the first")
      const accounts = credentials.scramAccountsOf(name)
      for (const { principal, keys } of accounts.length > 0 ? accounts : noAccount) {
        const signature = verify(mechanism, keys, `${bare},${challenge},${unproven}`, Buffer.from(proof, 'base64'))
        if (signature === undefined || principal === undefined) continue
        if (credentials.authenticator.hasExpired(principal)) throw credentials.authenticator.whyEnded(principal)
        return { reply: `v=${signature}`, principal }
      }
      throw failed("the name or the token is wrong, or the token's entry has no scramKeys")
    }
    return { reply: challenge, next }
  }
}

/** Returns the broker's signature if the client's proof is right. */
function verify(mechanism: ScramMechanism, keys: Buffer, conversation: string, proof: Buffer): string | undefined {
  const { hash, keyBytes, position } = mechanism
  const storedKey = keys.subarray(position, position + keyBytes)
  const serverKey = keys.subarray(position + keyBytes, position + 2 * keyBytes)
  if (proof.length !== keyBytes) return undefined
  const signature = createHmac(hash, storedKey).update(conversation).digest()
  const clientKey = proof.map((byte, index) => byte ^ signature[index]!)
  if (!timingSafeEqual(createHash(hash).update(clientKey).digest(), storedKey)) return undefined
  return createHmac(hash, serverKey).update(conversation).digest('base64')
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64')
}

function failed(why: string): StreamBusError {
  return new StreamBusError('SASL_AUTHENTICATION_FAILED', why)
}

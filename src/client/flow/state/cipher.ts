/**
 * Encrypts the keys and values of a flow's own topics. The flow's README describes the bytes.
 * Runs on: main thread of clients. Touches: the program's function `secretOf`.
 */
import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto'
import { checkOptions } from '../../check-options.js'
import { checkFunction, ProgramError, synchronous, usage } from '../checks.js'
import type { FlowEncryption } from '../flow-types.js'

const saltBytes = 16
const tagBytes = 16
/** Each value has its own AES key, so no number of values wears a secret out, and the nonce can be fixed. */
const nonce = new Uint8Array(12)

export class Cipher {
  private readonly secret: Uint8Array
  private readonly secretOf: FlowEncryption['secretOf']
  private readonly keySecret: Uint8Array

  constructor(encryption: FlowEncryption) {
    if (!isSecret(encryption?.secret)) throw usage('encryption has no secret', 'Give it 32 random bytes, or more.')
    checkOptions('encryption', encryption, { secret: 1, secretOf: 1 })
    if (encryption.secretOf !== undefined) checkFunction('secretOf', encryption.secretOf)
    this.secret = Uint8Array.from(encryption.secret)
    this.secretOf = encryption.secretOf
    this.keySecret = derived(this.secret, 'keys', '')
  }

  /** Equal keys get equal texts, which compaction and reads by key need. */
  encryptKey(key: string): string {
    const iv = this.ivOf(key)
    const cipher = createCipheriv('aes-256-ctr', this.keySecret, iv)
    return Buffer.concat([iv, cipher.update(key, 'utf8')]).toString('base64url')
  }

  decryptKey(text: string, topic = 'the topic'): string {
    const bytes = Buffer.from(text, 'base64url')
    const iv = bytes.subarray(0, saltBytes)
    if (iv.length < saltBytes) throw unreadable(topic)
    const key = createDecipheriv('aes-256-ctr', this.keySecret, iv).update(bytes.subarray(saltBytes)).toString()
    if (!iv.equals(this.ivOf(key))) throw unreadable(topic)
    return key
  }

  /** `owner` is the key whose secret protects the text, or empty if it has none. Returns null if that key is erased. */
  encrypt(topic: string, owner: string, text: string): Uint8Array | null {
    if (this.secretOf === undefined || owner === '') return sealed(this.secret, Buffer.from(`[]\n${text}`))
    const secret = this.secretFor(owner, topic)
    const head = Buffer.from(`${JSON.stringify([owner, topic])}\n`)
    return secret && sealed(this.secret, Buffer.concat([head, sealed(secret, Buffer.from(text))]))
  }

  /** Returns null for a tombstone, and if the value's key is erased. */
  decrypt(bytes: Uint8Array | null, topic = 'the topic'): string | null {
    if (bytes === null) return null
    const outer = opened(this.secret, bytes)
    if (outer === undefined) throw unreadable(topic)
    const headBytes = outer.indexOf('\n')
    const [owner, ownTopic] = JSON.parse(outer.toString('utf8', 0, headBytes)) as [string?, string?]
    if (owner === undefined) return outer.toString('utf8', headBytes + 1)
    const secret = this.secretFor(owner, ownTopic!)
    if (secret === null) return null
    const inner = opened(secret, outer.subarray(headBytes + 1))
    if (inner !== undefined) return inner.toString()
    throw new ProgramError('USAGE', `${JSON.stringify(owner)} in ${ownTopic} was encrypted with another secret`, {
      remedy: 'Let secretOf return the earlier secret, or null if the key is erased.',
    })
  }

  private ivOf(key: string): Buffer {
    return derived(this.secret, 'iv', key).subarray(0, saltBytes)
  }

  /** Only null erases, so that a key store that isn't loaded yet costs no state. */
  private secretFor(key: string, topic: string): Uint8Array | null {
    const secret = synchronous(this.secretOf?.(key, topic))
    if (secret === null || isSecret(secret)) return secret
    throw new ProgramError('USAGE', `secretOf returned no secret for ${JSON.stringify(key)} in ${topic}`, {
      remedy: 'Return 32 random bytes or more, or null if the key is erased.',
    })
  }
}

function isSecret(secret: unknown): secret is Uint8Array {
  return secret instanceof Uint8Array && secret.length >= 32
}

function unreadable(topic: string): ProgramError {
  return new ProgramError('USAGE', `${topic} holds plain text, or was encrypted with another secret`, {
    remedy: "Use the earlier secret. To start over, delete the flow's group and its topics.",
  })
}

function derived(secret: Uint8Array, purpose: string, data: Uint8Array | string): Buffer {
  return createHmac('sha256', secret).update(`${purpose}\n`).update(data).digest()
}

function sealed(secret: Uint8Array, plain: Uint8Array): Buffer {
  const salt = randomBytes(saltBytes)
  const cipher = createCipheriv('aes-256-gcm', derived(secret, 'value', salt), nonce)
  return Buffer.concat([salt, cipher.update(plain), cipher.final(), cipher.getAuthTag()])
}

/** Returns undefined if the secret doesn't fit, or the bytes have changed. */
function opened(secret: Uint8Array, bytes: Uint8Array): Buffer | undefined {
  const aesKey = derived(secret, 'value', bytes.subarray(0, saltBytes))
  try {
    const decipher = createDecipheriv('aes-256-gcm', aesKey, nonce, { authTagLength: tagBytes })
    decipher.setAuthTag(bytes.subarray(-tagBytes))
    return Buffer.concat([decipher.update(bytes.subarray(saltBytes, -tagBytes)), decipher.final()])
  } catch {
    return undefined
  }
}

/**
 * Gets the temporary keys of a pod's role without AWS's package: from a web identity, or from a credentials agent.
 * Runs on: the archive worker. Touches: the token's file, and STS or the agent. It follows no redirects.
 */
import { readFile } from 'node:fs/promises'
import type { Credentials, Environment } from './s3-credentials.js'
import { S3Failure } from './s3-failure.js'

interface Lease {
  readonly credentials: Credentials
  readonly expiresMs: number
}

export type Warn = (message: string) => void
type Fields = Readonly<Record<string, unknown>>

const renewalMs = 5 * 60_000
const retryMs = 10_000
const maxResponseBytes = 64 * 1024
/** Loopback, and the agents of ECS and EKS. A token goes to any other host only over TLS. */
const plainHosts = /^(localhost|127(\.\d+){3}|\[::1]|169\.254\.170\.23?|\[fd00:ec2::23])$/
const remedy = "Check the pod's service account, and that its role trusts that account."

const variableOf = (environment: Environment, name: string): string => environment[name]?.trim() ?? ''

/** Returns where the token goes, or undefined if the environment names no role. */
export function roleEndpointOf(environment: Environment): { readonly url: URL; readonly isSts: boolean } | undefined {
  const variable = (name: string): string => variableOf(environment, name)
  const isSts = variable('AWS_WEB_IDENTITY_TOKEN_FILE') !== ''
  const region = variable('AWS_REGION') || variable('AWS_DEFAULT_REGION') || 'us-east-1'
  const regional = `https://sts.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  const names = isSts ? ['AWS_ENDPOINT_URL_STS', 'AWS_ENDPOINT_URL'] : ['AWS_CONTAINER_CREDENTIALS_FULL_URI']
  const name = names.find((one) => variable(one) !== '')
  if (name === undefined && !isSts) return undefined
  const text = name === undefined ? regional : variable(name)
  const url = URL.canParse(text) ? new URL(text) : undefined
  const isSafe = url?.protocol === 'https:' || (url?.protocol === 'http:' && plainHosts.test(url.hostname))
  if (isSafe && url.username + url.password === '') return { url, isSts }
  throw new S3Failure(
    `${name ?? 'AWS_REGION'} gives no address that may get the role's token`,
    "Use a URL without a login: https://, or http:// on loopback or at the node's agent.",
  )
}

export class PodRole {
  private readonly environment: Environment
  private readonly deadlineMs: number
  private readonly warn: Warn | undefined
  private lease: Lease | undefined
  private renewAtMs = 0
  private renewal: Promise<Lease> | undefined

  constructor(environment: Environment, deadlineMs: number, warn?: Warn) {
    this.environment = environment
    this.deadlineMs = deadlineMs
    this.warn = warn
  }

  /** Renews the keys in the background before they expire, so a short outage of the issuer delays no request. */
  async get(nowMs = Date.now()): Promise<Credentials> {
    const { lease } = this
    if (lease === undefined || nowMs >= lease.expiresMs) return (await this.renew(nowMs)).credentials
    if (nowMs >= this.renewAtMs) {
      const expiry = new Date(lease.expiresMs).toISOString()
      this.renew(nowMs).catch(({ message }: Error) =>
        this.warn?.(`the keys of the pod's role expire at ${expiry}, and their renewal failed: ${message}`),
      )
    }
    return lease.credentials
  }

  private renew(nowMs: number): Promise<Lease> {
    this.renewAtMs = nowMs + retryMs
    this.renewal ??= this.fetchLease()
      .then((lease) => {
        this.renewAtMs = Math.max(lease.expiresMs - renewalMs, nowMs + retryMs)
        return (this.lease = lease)
      })
      .finally(() => (this.renewal = undefined))
    return this.renewal
  }

  private async fetchLease(): Promise<Lease> {
    const { url, isSts } = roleEndpointOf(this.environment)!
    const fields = await (isSts ? this.askSts(url) : this.askAgent(url))
    const { AccessKeyId, SecretAccessKey, SessionToken = fields['Token'], Expiration } = fields
    const expiresMs = Date.parse(String(Expiration))
    const keys = { accessKeyId: AccessKeyId, secretAccessKey: SecretAccessKey, sessionToken: SessionToken }
    if (Number.isNaN(expiresMs) || Object.values(keys).some((key) => typeof key !== 'string' || key === ''))
      throw new S3Failure(`${url.host} answered without the role's keys`, 'Check that address.')
    return { credentials: keys as Credentials, expiresMs }
  }

  private async askSts(url: URL): Promise<Fields> {
    const RoleArn = this.variable('AWS_ROLE_ARN')
    if (RoleArn === '') throw new S3Failure('AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not', remedy)
    const body = new URLSearchParams({
      Action: 'AssumeRoleWithWebIdentity',
      Version: '2011-06-15',
      RoleArn,
      RoleSessionName: this.variable('AWS_ROLE_SESSION_NAME') || 'streambus',
      WebIdentityToken: await this.tokenIn('AWS_WEB_IDENTITY_TOKEN_FILE'),
    })
    const text = await this.send(url, { method: 'POST', body })
    return Object.fromEntries(
      Array.from(text.matchAll(/<(\w+)>([^<]*)<\/\1>/g), ([, name, value]) => [name, value!.trim()]),
    )
  }

  private async askAgent(url: URL): Promise<Fields> {
    const name = 'AWS_CONTAINER_AUTHORIZATION_TOKEN'
    const token = this.variable(`${name}_FILE`) === '' ? this.variable(name) : await this.tokenIn(`${name}_FILE`)
    // The error of `fetch` would show the token.
    if (/[^ -~]/.test(token)) throw new S3Failure(`the token of ${name} has an invalid character`, 'Correct it.')
    const text = await this.send(url, { headers: token === '' ? {} : { authorization: token } })
    try {
      return Object(JSON.parse(text))
    } catch {
      return {}
    }
  }

  /** Reads the file each time, because Kubernetes replaces the token. */
  private tokenIn(name: string): Promise<string> {
    const path = this.variable(name)
    return readFile(path, 'utf8').then(
      (text) => text.trim(),
      ({ code }: NodeJS.ErrnoException) => {
        throw new S3Failure(`${name} is ${path}, which can't be read (${code})`, 'Mount the token there.')
      },
    )
  }

  private async send(url: URL, request: RequestInit): Promise<string> {
    let [status, text] = [0, '']
    try {
      const response = await fetch(url, {
        ...request,
        redirect: 'manual',
        signal: AbortSignal.timeout(this.deadlineMs),
      })
      status = response.status
      for await (const part of response.body ?? []) {
        text += Buffer.from(part).toString('latin1')
        if (text.length > maxResponseBytes) break
      }
    } catch (error) {
      const { name, cause } = error as Error & { readonly cause?: NodeJS.ErrnoException }
      const what = `${url.host} did not answer for the role's keys (${cause?.code ?? name})`
      throw new S3Failure(what, 'Check the network between it and the broker.', 'later')
    }
    if (status === 200) return text
    // Only the code is shown, because a message may quote the token.
    const code = /<Code>(\w{1,64})</.exec(text)?.[1]
    const what = `${url.host} refused the role's keys with status ${status}${code === undefined ? '' : ` (${code})`}`
    throw new S3Failure(what, remedy, status >= 500 || status === 429 ? 'later' : 'never')
  }

  private variable(name: string): string {
    return variableOf(this.environment, name)
  }
}

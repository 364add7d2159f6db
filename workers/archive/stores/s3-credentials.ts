/**
 * Finds the keys that sign requests: in the AWS_ variables, or else through AWS's own chain, an optional package.
 * Without that package, a pod's role still works.
 * Runs on: the archive worker. Touches: the environment. The chain reads AWS's files and asks AWS's services for roles.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { PodRole, roleEndpointOf, type Warn } from './pod-role.js'
import { S3Failure } from './s3-failure.js'

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
}

export type Environment = Readonly<Record<string, string | undefined>>
/** Caches its credentials, and renews them before they expire. */
type Chain = () => Promise<Credentials>
export type LoadChain = () => Promise<{ defaultProvider(): Chain }>

export const chainPackage = '@aws-sdk/credential-provider-node'
/** The version in package.json. */
export const chainVersion = '3.973.7'
const setKeys = 'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the broker'

/** The name is a variable, so that bundlers and the type checker don't look for the package. */
function importChain(): ReturnType<LoadChain> {
  const name: string = chainPackage
  return import(name)
}

export class CredentialSource {
  private readonly environment: Environment
  private readonly deadlineMs: number
  private readonly loadChain: LoadChain
  private readonly warn: Warn | undefined
  private chain: Promise<Chain> | undefined
  private role: PodRole | undefined

  constructor(environment: Environment, deadlineMs: number, loadChain: LoadChain = importChain, warn?: Warn) {
    this.environment = environment
    this.deadlineMs = deadlineMs
    this.loadChain = loadChain
    this.warn = warn
  }

  async get(): Promise<Credentials> {
    const accessKeyId = this.variable('AWS_ACCESS_KEY_ID')
    const secretAccessKey = this.variable('AWS_SECRET_ACCESS_KEY')
    if (accessKeyId === '' && secretAccessKey === '') return this.role?.get() ?? this.fromChain()
    if (accessKeyId === '' || secretAccessKey === '') {
      const missing = accessKeyId === '' ? 'AWS_ACCESS_KEY_ID' : 'AWS_SECRET_ACCESS_KEY'
      throw new S3Failure(`${missing} is not set, although the other key is`, `${setKeys}, and restart it.`)
    }
    const sessionToken = this.variable('AWS_SESSION_TOKEN')
    return { accessKeyId, secretAccessKey, ...(sessionToken === '' ? {} : { sessionToken }) }
  }

  /** Makes the next request look for credentials again, because the store refused these. */
  reset(): void {
    this.chain = this.role = undefined
  }

  /** Trims the value, because a secret that was read from a file often ends with a line feed. */
  private variable(name: string): string {
    return this.environment[name]?.trim() ?? ''
  }

  private async fromChain(): Promise<Credentials> {
    this.chain ??= this.loadChain().then((module) => module.defaultProvider())
    const chain = await this.chain.catch((error: unknown) => {
      this.chain = undefined
      const isMissing = String((error as NodeJS.ErrnoException).code).endsWith('MODULE_NOT_FOUND')
      if (roleEndpointOf(this.environment) !== undefined) return undefined
      const state = isMissing ? 'is not installed' : `can't be loaded (${firstLineOf(error)})`
      throw new S3Failure(
        `there are no access keys: AWS_ACCESS_KEY_ID is not set, and ${chainPackage} ${state}`,
        `${setKeys}. For a role or a profile, run \`npm install ${chainPackage}@${chainVersion}\` where streambus ` +
          "is installed; the single executable can't load it. Then restart the broker.",
      )
    })
    if (chain === undefined) return (this.role ??= new PodRole(this.environment, this.deadlineMs, this.warn)).get()
    let timer: NodeJS.Timeout | undefined
    const deadline = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error(`no response in ${this.deadlineMs / 1000} s`)), this.deadlineMs)
    })
    try {
      return await Promise.race([chain(), deadline])
    } catch (error) {
      this.reset()
      const what = `AWS's credential chain found no access keys: ${firstLineOf(error)}`
      throw new S3Failure(what, `${setKeys}, or check its role or AWS_PROFILE.`)
    } finally {
      clearTimeout(timer)
    }
  }
}

function firstLineOf(error: unknown): string {
  return StreamBusError.from(error).message.split('\n', 1)[0]!
}

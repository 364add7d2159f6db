/**
 * Starts SeaweedFS, a real S3 server, on loopback, with access keys and one bucket.
 * Runs on: a test or a benchmark. Touches: a child process, a temporary folder, and a cached installation beside it.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import aws4 from 'aws4'
import { freePorts } from '#src/tools/bench/free-port.js'
import { until } from './until.js'

const version = '4.18'
const bucket = 'archive'
const keys = { accessKeyId: 'SEAWEEDACCESSKEY', secretAccessKey: 'seaweed/secret+key' }
const services = ['master', 'volume', 'filer', 's3']

export class Seaweed {
  /** For the broker's environment. The last one keeps AWS's chain, if installed, away from the metadata service. */
  readonly environment = {
    AWS_ACCESS_KEY_ID: keys.accessKeyId,
    AWS_SECRET_ACCESS_KEY: keys.secretAccessKey,
    AWS_EC2_METADATA_DISABLED: 'true',
  }
  readonly port: number
  private readonly folder = mkdtempSync(join(tmpdir(), 'streambus-weed-'))
  private readonly child: ChildProcess
  private readonly closed: Promise<unknown>
  private readonly kill = (): void => void this.child.kill('SIGKILL')
  /** SeaweedFS puts these in /tmp whatever its options say, and a killed one leaves them there. */
  private readonly sockets: readonly string[]
  private output = ''

  /** Resolves when the bucket takes writes. Only a caller in a network namespace of its own may give an address. */
  static async start(listenAt = '127.0.0.1'): Promise<Seaweed> {
    const seaweed = new Seaweed(await findWeed(), await freePorts(2 * services.length), listenAt)
    try {
      await seaweed.untilAccepted('PUT', `/${bucket}`)
      // The first write creates a volume. The master then warms up, and holds the second one for 13 s.
      for (const size of [4096, 4097]) await seaweed.untilAccepted('PUT', `/${bucket}/ready`, 'x'.repeat(size))
      await seaweed.untilAccepted('DELETE', `/${bucket}/ready`)
    } catch (error) {
      await seaweed.close()
      throw new Error(`SeaweedFS didn't start: ${(error as Error).message}\n${seaweed.output}`, { cause: error })
    }
    return seaweed
  }

  private constructor(weed: string, firstPort: number, listenAt: string) {
    const { folder } = this
    this.port = firstPort + 2 * services.indexOf('s3')
    this.sockets = services.map((name, index) => `/tmp/seaweedfs-${name}-grpc-${firstPort + 2 * index + 1}.sock`)
    const credentials = [{ accessKey: keys.accessKeyId, secretKey: keys.secretAccessKey }]
    const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }]
    writeFileSync(join(folder, 's3.json'), JSON.stringify({ identities }))
    const args = [
      '-logtostderr',
      'server',
      `-dir=${folder}`,
      '-ip=127.0.0.1',
      '-ip.bind=127.0.0.1',
      `-s3.ip.bind=${listenAt}`,
      '-filer',
      '-s3',
      '-s3.config=s3.json',
      '-s3.iam=false',
      '-s3.port.iceberg=0',
      '-master.telemetry=false',
      '-filer.localSocket=filer.sock',
      '-s3.localSocket=s3.sock',
      // A master without peers needs no election.
      '-master.peers=none',
      '-master.volumeSizeLimitMB=1024',
      '-volume.max=100',
      '-volume.minFreeSpace=0',
      ...services.flatMap((name, index) => [
        `-${name}.port=${firstPort + 2 * index}`,
        `-${name}.port.grpc=${firstPort + 2 * index + 1}`,
      ]),
    ]
    // The environment is its own, so that it takes neither the user's AWS keys nor a proxy.
    const env = { HOME: folder, TMPDIR: folder, WEED_MASTER_VOLUME_GROWTH_COPY_1: '1' }
    this.child = spawn(weed, args, { cwd: folder, env, stdio: ['ignore', 'ignore', 'pipe'] })
    this.closed = once(this.child, 'close').catch((error: Error) => (this.output += error.message))
    this.child.stderr!.on('data', (text: Buffer) => (this.output = `${this.output}${text}`.slice(-8000)))
    process.once('exit', this.kill)
  }

  /** Returns a value for archiveUrl. Give each archive its own prefix. */
  url(prefix = 'prod', name = bucket): string {
    return `s3://${name}/${prefix}?region=us-east-1&endpoint=http://127.0.0.1:${this.port}`
  }

  /** Ends the server, and deletes its data. */
  async close(): Promise<void> {
    process.off('exit', this.kill)
    this.kill()
    await this.closed
    for (const path of [this.folder, ...this.sockets]) rmSync(path, { recursive: true, force: true })
  }

  /** Sends a signed request. Resolves with undefined if the server doesn't answer. */
  async send(
    method: string,
    path: string,
    body = '',
    more: Readonly<Record<string, string>> = {},
  ): Promise<{ status: number; text: string } | undefined> {
    const host = `127.0.0.1:${this.port}`
    const { headers } = aws4.sign({ service: 's3', host, method, path, body, headers: { ...more } }, keys)
    const options = { method, headers: headers as Record<string, string>, signal: AbortSignal.timeout(20_000) }
    const response = await fetch(`http://${host}${path}`, { ...options, body: body || null }).catch(() => undefined)
    return response && { status: response.status, text: await response.text() }
  }

  private async untilAccepted(method: string, path: string, body = ''): Promise<void> {
    const isAccepted = async (): Promise<boolean> => {
      if (this.child.exitCode !== null) throw new Error(`it ended with code ${this.child.exitCode}`)
      const { status = 500 } = (await this.send(method, path, body)) ?? {}
      return status < 300 || status === 409
    }
    await until(`${method} ${path}`, isAccepted)
  }
}

function onPath(program: string): string | undefined {
  return (process.env['PATH'] ?? '')
    .split(delimiter)
    .map((folder) => join(folder, program))
    .find((path) => existsSync(path))
}

export async function findWeed(): Promise<string> {
  const cache = join(tmpdir(), `streambus-seaweedfs-${version}-${userInfo().uid}`)
  const cached = join(cache, 'bin', 'weed')
  const found = onPath('weed') ?? (existsSync(cached) ? cached : undefined)
  if (found !== undefined) return found
  const remedy = `Put weed, from SeaweedFS ${version}, on the PATH`
  const micromamba = onPath('micromamba')
  if (micromamba === undefined) throw new Error(`SeaweedFS is missing. ${remedy}, or micromamba, which installs it.`)
  // The installation is renamed when it is complete, because two test processes may get here at once.
  const scratch = mkdtempSync(`${cache}-`)
  const fresh = join(scratch, 'env')
  try {
    await promisify(execFile)(micromamba, ['create', '-y', '-p', fresh, '-c', 'conda-forge', `seaweedfs=${version}`])
    renameSync(fresh, cache)
  } catch (error) {
    if (existsSync(cached)) return cached
    throw new Error(`micromamba couldn't install SeaweedFS. ${remedy}.\n${(error as Error).message}`, { cause: error })
  } finally {
    rmSync(scratch, { recursive: true, force: true })
  }
  return cached
}

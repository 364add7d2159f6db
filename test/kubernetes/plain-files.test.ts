/**
 * deploy/kubernetes on a real Kubernetes, by its README, while a producer writes. Each test builds on the one before.
 * Runs on: the test process, inside tools/kubernetes/with-cluster.sh (`npm run test:kubernetes`).
 */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { parse, stringify } from 'yaml'
import { type Client, connect } from '#src/client/index.js'

const run = promisify(execFile)
const image = 'localhost/streambus:test'

describe('deploy/kubernetes on Kubernetes', function () {
  this.timeout(240_000)
  let folder: string
  let client: Client
  let writing: Promise<void>
  let isWriting = true
  let acknowledged = 0

  const kubectl = async (...args: string[]) => (await run('kubectl', ['-n', 'streambus', ...args])).stdout
  const pods = async (): Promise<any[]> => JSON.parse(await kubectl('get', 'pods', '-o', 'json')).items
  const uids = async () => (await pods()).map(({ metadata }) => metadata.uid)
  const isReady = ({ status }: any) => status.containerStatuses?.[0].ready === true
  const readyCount = async () => (await pods()).filter(isReady).length

  async function until(what: string, isDone: () => Promise<boolean> | boolean): Promise<void> {
    for (const endMs = Date.now() + 150_000; !(await isDone()); await delay(300)) {
      if (Date.now() > endMs) throw new Error(`${what}: not yet\n${await kubectl('get', 'pods')}`)
    }
  }

  async function writesGoOn(): Promise<void> {
    const before = acknowledged
    await until('records are acknowledged', () => acknowledged > before + 5)
  }

  function roll(tokenFile = 'admin.token') {
    const child = spawn(join(folder, 'files/roll.sh'), ['streambus', tokenFile], { cwd: folder })
    const rolling = { child, output: '', ended: once(child, 'close').then(([code]) => code) }
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => (rolling.output += bytes))
    return rolling
  }

  /** Of the broker in that pod. */
  async function processIdOf(pod: string): Promise<number> {
    const { stdout } = await run('sh', ['-c', `grep -las HOSTNAME=${pod} /proc/[0-9]*/environ || true`])
    const ids = stdout.match(/\d+/g)!.map(Number)
    return ids.find((id) => readFileSync(`/proc/${id}/cmdline`, 'utf8').endsWith('\0broker\0'))!
  }

  before(function () {
    const isOurs = process.env['KUBECONFIG']?.endsWith('/streambus-kubernetes/run/kubeconfig')
    expect(isOurs, 'run this with `npm run test:kubernetes`, which makes a cluster for it').to.equal(true)
    folder = mkdtempSync(join(tmpdir(), 'streambus-kubernetes-'))
    cpSync('deploy/kubernetes', join(folder, 'files'), { recursive: true })
    const file = join(folder, 'files/statefulset.yaml')
    const set = parse(readFileSync(file, 'utf8'))
    const pod = set.spec.template.spec
    // There is one small node.
    delete pod.affinity
    delete pod.containers[0].resources
    pod.containers[0].image = image
    writeFileSync(file, stringify(set))
  })

  after(async () => {
    isWriting = false
    await client?.close()
    if (folder !== undefined) rmSync(folder, { recursive: true })
  })

  it("starts three brokers by the README's commands", async () => {
    const secrets = /```sh\n(umask[^`]*)```/.exec(readFileSync('deploy/kubernetes/README.md', 'utf8'))![1]
    const streambus = `streambus() { node "${resolve('bin/streambus.js')}" "$@"; }`
    await run('sh', ['-ec', `${streambus}\n${secrets}`], { cwd: folder })
    await kubectl('apply', '-f', join(folder, 'files'))
    await kubectl('wait', 'statefulset/streambus', '--for=jsonpath={.status.readyReplicas}=3', '--timeout=3m')
    const [token, ca] = ['admin.token', 'tls.crt'].map((name) => readFileSync(join(folder, name), 'utf8').trim())
    const server = 'wss://streambus.streambus.svc:9400'
    client = await connect({ server, token: token!, tls: { ca: ca! }, waitForBroker: true })
    await client.admin().createTopic({ name: 'orders', partitions: 1 })
    const producer = client.producer()
    writing = (async () => {
      for (; isWriting; await delay(50)) {
        await producer.send({ topic: 'orders', value: String(acknowledged) })
        acknowledged++
      }
    })()
    await writesGoOn()
  })

  it('takes no second broker while one is not ready, and rolls when it is back', async () => {
    const frozen = await processIdOf('streambus-0')
    process.kill(frozen, 'SIGSTOP')
    await until('the frozen pod is not ready', async () => (await readyCount()) === 2)
    const before = await uids()
    await kubectl('rollout', 'restart', 'statefulset/streambus')
    await writesGoOn()
    await delay(3000)
    expect((await pods()).map(({ metadata }) => metadata.deletionTimestamp)).to.deep.equal(Array(3).fill(undefined))
    expect(await uids()).to.deep.equal(before)

    process.kill(frozen, 'SIGCONT')
    await until('it is ready again', async () => (await readyCount()) === 3)
    const rolling = roll()
    while (rolling.child.exitCode === null) expect(await readyCount()).to.be.at.least(2)
    expect(await rolling.ended, rolling.output).to.equal(0)
    expect((await uids()).filter((uid) => before.includes(uid))).to.deep.equal([])
    await writesGoOn()
  })

  it('stops at the first pod with a wrong image, and goes on when that is corrected', async () => {
    await kubectl('set', 'image', 'statefulset/streambus', 'broker=localhost/none:test')
    const rolling = roll()
    const reasonOf = ({ status }: any) => status.containerStatuses?.[0].state.waiting?.reason ?? ''
    await until('a pod lacks its image', async () => (await pods()).some((pod) => /Image/.test(reasonOf(pod))))
    await writesGoOn()
    expect(await readyCount()).to.equal(2)
    await kubectl('set', 'image', 'statefulset/streambus', `broker=${image}`)
    expect(await rolling.ended, rolling.output).to.equal(0)
    expect(await readyCount()).to.equal(3)
  })

  it('refuses to roll with a wrong token', async () => {
    writeFileSync(join(folder, 'wrong.token'), 'wrong')
    const rolling = roll('wrong.token')
    expect(await rolling.ended).to.equal(1)
    expect(rolling.output).to.contain('refused the token in wrong.token')
  })

  it('keeps all brokers in the Service when their disks reach the reserve, with every record once', async () => {
    isWriting = false
    await writing
    await kubectl('set', 'env', 'statefulset/streambus', 'STREAMBUS_DISK_RESERVE_BYTES=1000GiB')
    await kubectl('delete', 'pods', '--all')
    await until('all are ready', async () => (await readyCount()) === 3)
    const slices = await kubectl('get', 'endpointslices', '-l', 'kubernetes.io/service-name=streambus', '-o', 'json')
    expect(JSON.parse(slices).items[0].endpoints).to.have.length(3)
    const values: number[] = []
    for await (const record of client.consumer({ topic: 'orders', untilEnd: true }).records()) {
      values.push(Number(record.text()))
    }
    expect(values).to.deep.equal(Array.from({ length: acknowledged }, (_, index) => index))
  })
})

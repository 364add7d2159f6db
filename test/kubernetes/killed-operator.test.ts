/**
 * A cluster's life under load, while the operator gets SIGKILL after each of its steps. It runs outside a pod with its
 * service account, because the kubelet would restart it ever more slowly. Each test builds on the one before.
 * Runs on: the test process, inside tools/kubernetes/with-cluster.sh (`npm run test:kubernetes`).
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect } from 'chai'
import { releaseVersion } from '#core/version.js'
import { clusterOf } from '#src/cli/cluster/cluster-requests.js'
import type { Client } from '#src/client/index.js'
import { minUptimeMs } from '#src/operator/cluster/roll-steps.js'
import {
  connectWith,
  CountingProducer,
  processIdOf,
  run,
  runFolder,
  secretOf,
  testImage,
} from '../../bench/support/kubernetes.js'
import { failureOf, inNamespace, resource } from './namespace.js'

describe('a cluster whose operator is killed after each step', function () {
  this.timeout(400_000)
  this.bail(true)
  const { kubectl, get, apply, patch, change, ready, until, untilStatus, ofPods, writesGoOn } = inNamespace('rough')
  const lines: string[] = []
  let defaultImage = 'localhost/streambus:previous'
  let isRunning = true
  let kills = 0
  /** While this is set, the operator stays dead once it has replaced a pod. */
  let holdsAfterReplacing = false
  let operator: ChildProcess
  let operating: Promise<void>
  let client: Client
  let producer: CountingProducer

  const brokers = async () => (await clusterOf(client)).brokers
  const survivorsOf = async (uids: string[]) => (await ofPods('metadata.uid')).filter((uid) => uids.includes(uid))

  /** Gives the operator time for a step that it must not take. */
  async function writeFor(durationMs: number): Promise<void> {
    for (const endMs = Date.now() + durationMs; Date.now() < endMs;) await writesGoOn(producer)
  }

  async function operate(kubeconfig: string): Promise<void> {
    while (isRunning) {
      const options = ['--kubeconfig', kubeconfig, '--namespace', 'rough', '--broker-image', defaultImage]
      operator = spawn('node', ['bin/streambus.js', 'operator', ...options], { stdio: ['ignore', 'ignore', 'pipe'] })
      const ended = once(operator, 'close')
      let hasReplaced = false
      for await (const line of createInterface(operator.stderr!)) {
        hasReplaced ||= /Rolling: Replacing/.test(line)
        lines.push(line)
        appendFileSync(join(runFolder(), 'killed-operator.log'), `${line}\n`)
        const isStep = /"level":30.*rough\/\w+: (?!Ready|\w+: .*Waiting)/.test(line)
        if (isStep && operator.kill('SIGKILL')) kills++
      }
      await ended
      await until('the operator may start', () => !(hasReplaced && holdsAfterReplacing && isRunning))
    }
  }

  before(async () => {
    await run('kubectl', ['apply', '-f', 'deploy/operator.yaml'])
    await kubectl('delete deployment/streambus-operator -n streambus-system --cascade=foreground')
    await kubectl('create namespace rough')
    const config = JSON.parse(await kubectl('config view --flatten -o json'))
    config.users[0].user.token = (await kubectl('create token streambus-operator -n streambus-system')).trim()
    const kubeconfig = join(runFolder(), 'operator.kubeconfig')
    writeFileSync(kubeconfig, JSON.stringify(config))
    operating = operate(kubeconfig)
  })

  after(async () => {
    await Promise.allSettled([producer?.stop(), client?.close()])
    isRunning = false
    operator?.kill('SIGKILL')
    await operating
    await kubectl('delete sbc --all')
    // After a failure the topic is left, and its finalizer would keep later tests from deleting the definitions.
    for (const { metadata } of (await get('sbt')).items)
      await patch(`sbt/${metadata.name}`, { metadata: { finalizers: null } })
  })

  it('is founded with the previous release, once a wrong image is corrected', async () => {
    await apply(resource('Cluster', 'bus', { image: 'localhost/none:test' }))
    await untilStatus('sbc/bus', /the image localhost\/none:test can't be pulled/)
    await change({ image: null })
    await ready()
    expect((await get('sbc/bus')).status.version)
      .to.match(/^[\d.]+$/)
      .and.not.equal(releaseVersion)
    client = await connectWith(await secretOf('rough', 'bus-admin'))
    producer = await CountingProducer.start(client)
  })

  it('grows to five, and keeps its image under a newer operator', async () => {
    const before = await ofPods('metadata.uid')
    defaultImage = testImage
    operator.kill('SIGKILL')
    await kubectl('scale sbc/bus --replicas 5')
    await ready()
    expect((await brokers()).map(({ holds }) => holds > 0)).to.deep.equal(Array(5).fill(true))
    expect(await ofPods('spec.containers[0].image')).to.deep.equal(Array(5).fill('localhost/streambus:previous'))
    expect(await survivorsOf(before)).to.deep.equal(before)
  })

  it('shrinks to three once no topic has more copies', async () => {
    await apply(resource('Topic', 'wide', { cluster: 'bus', replicationFactor: 5, deletionPolicy: 'Delete' }))
    await ready('sbt/wide')
    await kubectl('scale sbc/bus --replicas 3')
    await untilStatus('sbc/bus', /a topic has 5 copies/)
    await change({ replicationFactor: 3 }, 'sbt/wide')
    await ready()
    expect((await brokers()).map(({ brokerId }) => brokerId)).to.deep.equal([0, 1, 2])
    await until('two claims are gone', async () => (await get('pvc')).items.length === 3)
  })

  it('upgrades, and takes no second broker while one is unready', async () => {
    const before = await ofPods('metadata.uid')
    // On a busy machine, the operator could take the second broker before the test has frozen the first.
    holdsAfterReplacing = true
    await change({ image: testImage })
    await until('a pod is replaced', async () => (await ofPods('metadata.uid')).some((uid) => !before.includes(uid)))
    const id = (await ofPods('metadata.uid')).findIndex((uid) => !before.includes(uid))
    await ready(`pod/bus-${id}`)
    const frozen = processIdOf(`bus-${id}`)
    process.kill(frozen, 'SIGSTOP')
    await until('the others miss it', async () => (await brokers().catch(() => []))[id]?.state === 'down')
    holdsAfterReplacing = false
    await untilStatus('sbc/bus', new RegExp(`Waiting for bus-${id} to become ready`))
    await writeFor(minUptimeMs)
    const drain = 'drain only --dry-run=server --delete-emptydir-data --timeout=2s'
    const other = `--pod-selector=statefulset.kubernetes.io/pod-name=bus-${(id + 1) % 3}`
    expect(await failureOf(kubectl(`${drain} ${other}`))).to.contain('disruption budget')
    expect(await survivorsOf(before)).to.have.length(2)
    process.kill(frozen, 'SIGCONT')
    await ready()
    expect((await brokers()).map(({ release }) => release)).to.deep.equal(Array(3).fill(releaseVersion))
  })

  it('stops at the first pod with a wrong image or setting, and goes on when that is corrected', async () => {
    const before = await ofPods('metadata.uid')
    await change({ image: 'localhost/none:test' })
    await untilStatus('sbc/bus', /PodFailing: .*can't be pulled/)
    const containers = [{ name: 'broker', env: [{ name: 'STREAMBUS_SHARDS', value: 'many' }] }]
    await change({ image: testImage, podTemplate: { spec: { containers } } })
    await untilStatus('sbc/bus', /PodFailing: .*exited with 2.*many/)
    await writesGoOn(producer)
    await change({ podTemplate: null })
    await ready()
    expect(await survivorsOf(before)).to.have.length(2)
  })

  it('reports a deleted claim, and fills its successor', async () => {
    const { volumeName } = (await get('pvc/data-bus-0')).spec
    await kubectl('delete pvc/data-bus-0 --wait=false')
    await untilStatus('sbc/bus', /^ClaimDeleted/)
    await kubectl('delete pod/bus-0 --wait=false')
    await ready()
    expect((await get('pvc/data-bus-0')).spec.volumeName).not.to.equal(volumeName)
    expect((await brokers())[0].holds).to.be.above(6)
  })

  it('keeps working while the API server is away', async () => {
    const before = await ofPods('status.containerStatuses[0].containerID')
    const server = Number(readFileSync(join(runFolder(), 'kube-apiserver.pid'), 'utf8'))
    process.kill(server, 'SIGSTOP')
    await writeFor(15_000).finally(() => process.kill(server, 'SIGCONT'))
    expect(lines.join()).to.contain('the request to the API server failed')
    await change({ config: { logLevel: 'info' } })
    await ready()
    expect(await ofPods('status.containerStatuses[0].containerID')).to.deep.equal(before)
  })

  it("grows again with a removed broker's id", async () => {
    await kubectl('scale sbc/bus --replicas 4')
    await ready()
    expect((await brokers())[3].holds).to.be.above(0)
  })

  it('has every acknowledged record once', async () => {
    const count = await producer.verify(client)
    console.log(`${count} records, ${kills} kills of the operator`)
    expect(count).to.be.above(1000)
    expect(kills).to.be.above(25)
  })

  it("lets its namespace be deleted, despite a topic's finalizer", async () => {
    expect((await get('sbt/wide')).metadata.finalizers).to.have.length(1)
    await kubectl('delete namespace rough --timeout=2m')
  })
})

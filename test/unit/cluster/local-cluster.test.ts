/**
 * How a local cluster treats its processes. Small scripts stand in for the brokers.
 * Runs on: the test process, child processes.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'

describe('a local cluster', () => {
  let cluster: LocalCluster | undefined
  let events: string[]

  async function brokerThatRuns(script: (port: number) => string) {
    events = []
    const onEvent = ({ kind }: { kind: string }) => events.push(kind)
    cluster = await LocalCluster.create({ program: [], size: 1, restartAfterMs: 1, onEvent })
    const broker = cluster.brokers[0]!
    broker.overrides = { args: () => ['-e', script(broker.port)] }
    return broker
  }
  afterEach(async () => {
    await cluster?.close()
    cluster = undefined
  })

  it('restarts a broker that was killed, and stops one that is frozen', async () => {
    const broker = await brokerThatRuns((port) => `http.createServer((_, a) => a.end()).listen(${port}, '127.0.0.1')`)
    await broker.start()
    await broker.kill()
    await broker.untilReady()
    broker.freeze()
    await broker.stop()
    expect(events).to.deep.equal(['ready', 'died', 'ready'])
    for (const file of ['secret', 'broker-0/broker.yaml']) {
      expect(statSync(join(cluster!.folder, file)).mode & 0o077, file).to.equal(0)
    }
  })

  it("gives up on a broker that can't start, and reports what it logged", async () => {
    const broker = await brokerThatRuns(() => 'console.error("no disk"); process.exit(1)')
    expect(await broker.start().catch(({ message }) => message)).to.equal('broker 0 ended with exit code 1\n  no disk')
    expect(events).to.deep.equal(['died', 'died', 'died', 'failed'])
  })

  it('leaves no process behind when the parent is killed', async () => {
    const url = new URL('../../../src/tools/local-cluster/kill-with-parent.js', import.meta.url)
    const script = `import('${url.href}').then((module) => {
      module.killWithParent(child_process.spawn('sleep', ['300'], { stdio: 'inherit', detached: true }))
      process.kill(process.pid, 'SIGKILL')
    })`
    // The parent's output closes only when the child, which shares it, has ended too.
    const [, signal] = await once(spawn(process.execPath, ['-e', script]), 'close')
    expect(signal).to.equal('SIGKILL')
  })
})

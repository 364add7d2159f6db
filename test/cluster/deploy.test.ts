/**
 * The clusters of docker-compose.yml and deploy/kubernetes, as processes with the containers' variables. Only names,
 * ports and folders are replaced, by those of this machine.
 * Runs on: the test process, broker processes.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { get } from 'node:https'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { parse } from 'yaml'
import { freePort } from '#src/tools/bench/free-port.js'
import { connect, type ConnectOptions } from '#src/client/index.js'
import { killWithParent } from '#src/tools/local-cluster/kill-with-parent.js'
import { until } from '../support/cluster-fixture.js'
import { readText } from '../tidy/source-tree.js'

type Variables = Record<string, string>

const run = promisify(execFile)
const program = resolve('bin/streambus.js')
const ids = [0, 1, 2]

describe('the deployment files, as processes', function () {
  let folder: string
  let ports: number[]
  let peerPorts: number[]
  let children: { child: ChildProcess; ended: Promise<unknown[]> }[]
  let logs: string

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'streambus-deploy-'))
    ports = await Promise.all(ids.map(freePort))
    peerPorts = await Promise.all(ids.map(freePort))
    children = []
    logs = ''
  })

  afterEach(async function () {
    if (this.currentTest?.state === 'failed') console.log(logs)
    for (const { child } of children) child.kill('SIGKILL')
    await Promise.all(children.map(({ ended }) => ended))
    rmSync(folder, { recursive: true })
  })

  const fileText = (name: string) => readFileSync(join(folder, name), 'utf8')

  /** `names`: what the platform's DNS would call the brokers. */
  function start(id: number, variables: Variables, names: readonly string[]): void {
    const env: Variables = { STREAMBUS_DATA_FOLDER: '/var/lib/streambus', ...variables }
    for (const [key, value] of Object.entries(env)) if (value.startsWith('/')) env[key] = join(folder, `${id}`, value)
    expect(env['STREAMBUS_CLUSTER_PEERS']).to.equal(names.map((name) => `${name}:9402`).join())
    env['STREAMBUS_CLUSTER_PEERS'] = peerPorts.map((port) => `localhost:${port}`).join()
    env['STREAMBUS_ADVERTISED_HOST'] = env['STREAMBUS_ADVERTISED_HOST']!.replace(names[id]!, 'localhost')
    env['STREAMBUS_PORT'] = env['STREAMBUS_ADVERTISED_PORT'] = String(ports[id])
    env['STREAMBUS_PEER_PORT'] = String(peerPorts[id])
    const child = spawn(process.execPath, [program, 'broker'], { env, stdio: ['ignore', 'ignore', 'pipe'] })
    child.stderr.on('data', (bytes) => (logs += `${id}: ${bytes}`))
    killWithParent(child)
    children.push({ child, ended: once(child, 'exit') })
  }

  async function storeAndStop(options: ConnectOptions): Promise<void> {
    const client = await connect(options)
    try {
      await client.admin().createTopic({ name: 'orders' })
      await client.producer().send({ topic: 'orders', value: 'one' })
      const [topic] = await client.admin().listTopics()
      expect(topic!.partitions[0]!.replicas).to.have.members(ids)
    } finally {
      await client.close()
    }
    for (const { child } of children) child.kill('SIGTERM')
    for (const { ended } of children) expect(await ended).to.deep.equal([0, null])
  }

  it('docker-compose.yml makes a cluster that passes its health check', async () => {
    const { services } = parse(readText('docker-compose.yml').replace(/\$\{\w+:-(.*)\}/g, '$1'), { merge: true })
    const names = Object.keys(services).filter((name) => services[name].profiles === undefined)
    for (const id of ids) start(id, services[names[id]!].environment, names)
    for (const port of ports) {
      const answer = () => fetch(`http://127.0.0.1:${port}/health/ready`).catch(() => undefined)
      await until(`port ${port} is ready`, async () => (await answer())?.ok === true)
      await run(process.execPath, ['deploy/container/health.mjs'], { env: { STREAMBUS_PORT: String(port) } })
    }
    await storeAndStop({ server: `127.0.0.1:${ports[0]}` })
  })

  /** Runs the commands of the README. Returns the files of each secret. */
  async function makeSecrets(): Promise<Map<string, string[]>> {
    const commands = /```sh\n(umask[^`]*)```/.exec(readText('deploy/kubernetes/README.md'))![1]
    const standIns = `kubectl() { echo kubectl "$@"; }; streambus() { "${process.execPath}" "${program}" "$@"; }`
    const { stdout } = await run('sh', ['-ec', `${standIns}\n${commands}`], { cwd: folder })
    const made = [...stdout.matchAll(/create secret \w+ (\S+) (.*)/g)]
    return new Map(made.map(([, name, options]) => [name!, options!.match(/(?<==)\S+/g)!]))
  }

  /** Does what the kubelet does before it starts a container: mounts secrets, and returns the variables. */
  function preparePod(id: number, pod: any, secrets: Map<string, string[]>): Variables {
    const [{ env, volumeMounts }] = pod.containers
    for (const { name, mountPath } of volumeMounts) {
      const secretName = pod.volumes.find((volume: any) => volume.name === name)?.secret?.secretName
      for (const file of secrets.get(secretName) ?? [])
        cpSync(join(folder, file), join(folder, `${id}`, mountPath, file))
    }
    const fields: Variables = {
      'metadata.name': `streambus-${id}`,
      'metadata.namespace': 'streambus',
      "metadata.labels['apps.kubernetes.io/pod-index']": String(id),
      'status.podIP': '127.0.0.1',
    }
    const variables: Variables = {}
    for (const { name, value, valueFrom: { fieldRef, secretKeyRef } = {} as any } of env) {
      if (secretKeyRef !== undefined) {
        expect(secrets.get(secretKeyRef.name)).to.include(secretKeyRef.key)
        variables[name] = fileText(secretKeyRef.key)
      } else if (fieldRef !== undefined) variables[name] = fields[fieldRef.fieldPath]!
      else variables[name] = (value as string).replace(/\$\((\w+)\)/g, (whole, other) => variables[other] ?? whole)
    }
    return variables
  }

  /** 0: no answer. The certificate must cover `servername`. */
  function statusOf(id: number, servername: string, path: string): Promise<number> {
    const options = { host: '127.0.0.1', port: ports[id], path, servername, ca: fileText('tls.crt'), agent: false }
    return new Promise((done) => get(options, (answer) => done(answer.resume().statusCode!)).on('error', () => done(0)))
  }

  it('the StatefulSet makes a cluster with TLS and tokens, whose first pod is live while it waits', async () => {
    const { metadata, spec } = parse(readText('deploy/kubernetes/statefulset.yaml'))
    const names = ids.map((id) => `${metadata.name}-${id}.${spec.serviceName}.streambus.svc`)
    const secrets = await makeSecrets()
    const pod = spec.template.spec
    const probe = (id: number, name: string) => statusOf(id, names[id]!, pod.containers[0][name].httpGet.path)
    start(0, preparePod(0, pod, secrets), names)
    await until('the first pod has started', async () => (await probe(0, 'startupProbe')) === 200)
    expect([await probe(0, 'livenessProbe'), await probe(0, 'readinessProbe')]).to.deep.equal([200, 503])
    for (const id of [1, 2]) start(id, preparePod(id, pod, secrets), names)
    for (const id of ids) await until(`pod ${id} is ready`, async () => (await probe(id, 'readinessProbe')) === 200)
    expect(await statusOf(0, 'streambus.streambus.svc', '/metrics')).to.equal(401)
    const token = fileText('admin.token').trim()
    await storeAndStop({ server: `wss://localhost:${ports[0]}`, token, tls: { ca: fileText('tls.crt') } })
  })
})

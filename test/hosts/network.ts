/**
 * Hosts in network namespaces: three for brokers, a spare, and one for clients, on a switch of their own. Nothing leads
 * from there to the machine's network.
 * Runs on: both processes of the test of hosts. Touches: the namespaces of its run, and their folders in /etc/netns.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'

export type Host = number | 'clients'
/** Packets from each of `from` to each of `to` vanish. `match` narrows that, in the language of nft. */
export interface Cut {
  readonly from: readonly Host[]
  readonly to: readonly Host[]
  readonly match?: string
}

export const brokerIds: readonly number[] = [0, 1, 2]
export const spareHost = 3
const hosts: readonly Host[] = [...brokerIds, 'clients', spareHost]
const prefix = 'streambus-hosts'

export const nameOf = (host: Host): string => `host-${host}.test`

export function between(some: readonly Host[], others: readonly Host[], match = ''): Cut[] {
  return [
    { from: some, to: others, match },
    { from: others, to: some, match },
  ]
}

function run([program, ...args]: readonly string[], input = ''): string {
  return execFileSync(program!, args, { input, encoding: 'utf8', stdio: 'pipe' })
}

/** Why this machine can't run the test, if it can't. */
export function obstacle(): string | undefined {
  if (process.platform !== 'linux') return `it needs Linux's network namespaces, and this is ${process.platform}`
  if (process.getuid!() !== 0) return 'it needs root, to create network namespaces'
  for (const [program, source] of Object.entries({ ip: 'iproute2', nft: 'nftables', kcat: 'kcat' })) {
    if (spawnSync(program, ['-V']).error !== undefined) return `it needs ${program}, from the package ${source}`
  }
  const network = new Network(process.pid)
  try {
    network.create()
    network.cut([{ from: [0], to: [1] }])
    return undefined
  } catch (error) {
    return `this kernel or container doesn't allow its network: ${(error as Error).message.trim()}`
  } finally {
    network.delete()
  }
}

/** Deletes the networks of runs that were killed before they could do so. */
export function deleteAbandonedNetworks(): void {
  const names = existsSync('/etc/netns') ? readdirSync('/etc/netns') : []
  const owners = names.map((name) => new RegExp(`^${prefix}-(\\d+)-`).exec(name)?.[1])
  for (const owner of new Set(owners)) {
    if (owner !== undefined && !existsSync(`/proc/${owner}`)) new Network(Number(owner)).delete()
  }
}

export class Network {
  private readonly ownerPid: number
  /** From a range that is reserved for examples. */
  private readonly addresses = new Map(hosts.map((host, index) => [host, `192.0.2.${index + 1}`]))

  constructor(ownerPid: number) {
    this.ownerPid = ownerPid
  }

  private namespaceOf(host: Host | 'switch'): string {
    return `${prefix}-${this.ownerPid}-${host}`
  }

  /** What to put before a command, so that it runs on this host. */
  on(host: Host): string[] {
    return ['ip', 'netns', 'exec', this.namespaceOf(host)]
  }

  private ip(host: Host | 'switch', ...commands: string[]): void {
    run(['ip', '-n', this.namespaceOf(host), '-batch', '-'], `${commands.join('\n')}\n`)
  }

  create(): void {
    for (const host of ['switch', ...hosts] as const) {
      mkdirSync(`/etc/netns/${this.namespaceOf(host)}`, { recursive: true })
      run(['ip', 'netns', 'add', this.namespaceOf(host)])
    }
    this.ip('switch', 'link add switch type bridge', 'link set switch up')
    for (const [host, address] of this.addresses) {
      const cable = `link add to-${host} type veth peer name eth0 netns ${this.namespaceOf(host)}`
      this.ip('switch', cable, `link set to-${host} master switch up`)
      this.ip(host, `address add ${address}/24 dev eth0`, 'link set eth0 up', 'link set lo up')
      writeFileSync(`/etc/netns/${this.namespaceOf(host)}/resolv.conf`, 'nameserver 127.0.0.1\n')
    }
    this.publishNames()
  }

  /** Makes the names lead to today's addresses, also in programs that run already. */
  publishNames(): void {
    const lines = hosts.map((host) => `${this.addresses.get(host)} ${nameOf(host)}\n`)
    for (const host of hosts) {
      writeFileSync(`/etc/netns/${this.namespaceOf(host)}/hosts`, `127.0.0.1 localhost\n${lines.join('')}`)
    }
  }

  /** The names keep the old addresses until `publishNames`. */
  swapAddresses(one: Host, other: Host): void {
    const [first, second] = [this.addresses.get(one)!, this.addresses.get(other)!]
    this.addresses.set(one, second).set(other, first)
    for (const host of [one, other]) {
      this.ip(host, 'address flush dev eth0', `address add ${this.addresses.get(host)}/24 dev eth0`)
    }
    for (const host of hosts) this.ip(host, 'neighbour flush dev eth0')
  }

  /** Replaces all cuts. Packets are dropped where they arrive, so that the sender gets no error. */
  cut(cuts: readonly Cut[]): void {
    for (const host of hosts) {
      const rules = cuts
        .filter(({ to }) => to.includes(host))
        .flatMap(({ from, match = '' }) => from.map((one) => `ip saddr ${this.addresses.get(one)} ${match} drop;`))
      const chain = `chain input { type filter hook input priority 0; ${rules.join(' ')} }`
      run([...this.on(host), 'nft', '-f', '-'], `table ip cuts\ndelete table ip cuts\ntable ip cuts {\n${chain}\n}\n`)
    }
  }

  /** Kills all that runs on its hosts. It copes with a network that is only partly there. */
  delete(): void {
    for (const host of ['clients', ...brokerIds, spareHost, 'switch'] as const) {
      const namespace = this.namespaceOf(host)
      const pids = spawnSync('ip', ['netns', 'pids', namespace], { encoding: 'utf8' }).stdout.match(/\d+/g) ?? []
      for (const pid of pids) {
        try {
          process.kill(Number(pid), 'SIGKILL')
        } catch {
          // It has just ended by itself.
        }
      }
      spawnSync('ip', ['netns', 'delete', namespace])
      rmSync(`/etc/netns/${namespace}`, { recursive: true, force: true })
    }
  }
}

/**
 * What Linux tells of a running process: memory, open files, threads and sockets.
 * Runs on: the process of a test or long run. Touches: /proc (reads).
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'

export interface ProcessFacts {
  readonly residentBytes: number
  readonly openFiles: number
  readonly threads: number
}

export function processFacts(pid: number): ProcessFacts {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1')
  const numberAfter = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(status)![1])
  return {
    residentBytes: numberAfter('VmRSS') * 1024,
    openFiles: readdirSync(`/proc/${pid}/fd`).length,
    threads: numberAfter('Threads'),
  }
}

const established = '01'

/** Returns the clients' ports of the connections to `port` that the server has not closed yet. */
export function portsConnectedTo(port: number): Set<number> {
  const rows = ['tcp', 'tcp6'].flatMap((name) => {
    const path = `/proc/net/${name}`
    return existsSync(path) ? readFileSync(path, 'utf8').trim().split('\n').slice(1) : []
  })
  const portOf = (address: string): number => Number.parseInt(address.split(':')[1]!, 16)
  const ports = new Set<number>()
  for (const row of rows) {
    const [, local, remote, state, , , , , , inode] = row.trim().split(/ +/)
    // A socket has no inode before it is accepted, and after it is closed.
    if (portOf(local!) === port && (inode !== '0' || state === established)) ports.add(portOf(remote!))
  }
  // The listener has no client.
  ports.delete(0)
  return ports
}

/**
 * Runs a script on the clients' host of a new network.
 * Runs on: the outer process of a run. Touches: network namespaces, and a temporary folder that stays after a failure.
 *
 * This process only creates the network and deletes it again, so nothing that hangs in there keeps it from cleaning up.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { deleteAbandonedNetworks, Network } from './network.js'

/** What the script gets as JSON in its argument, beside the caller's plan. */
export interface Place {
  readonly ownerPid: number
  readonly folder: string
}

let cleanUp = (): void => {}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => process.exit(128 + constants.signals[signal]))
}
process.on('exit', () => cleanUp())

/** Returns whether the script passed. */
export async function runInNetwork(script: URL, plan: object, timeoutMs: number): Promise<boolean> {
  deleteAbandonedNetworks()
  const network = new Network(process.pid)
  const folder = mkdtempSync(join(tmpdir(), 'streambus-hosts-'))
  let hasFailed = false
  cleanUp = () => {
    cleanUp = () => {}
    network.delete()
    if (!hasFailed) rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  }
  network.create()
  const [ip, ...args] = [...network.on('clients'), process.execPath, '--enable-source-maps', fileURLToPath(script)]
  const argument = JSON.stringify({ ...plan, ownerPid: process.pid, folder })
  const child = spawn(ip, [...args, argument], { stdio: 'inherit', timeout: timeoutMs, killSignal: 'SIGKILL' })
  await once(child, 'exit')
  hasFailed = child.exitCode !== 0
  if (child.killed) console.error(`It did not end within ${timeoutMs / 1000} s.`)
  if (hasFailed) console.error(`The brokers' logs and data are in ${folder}.`)
  cleanUp()
  return !hasFailed
}

/**
 * A disk whose writes do not return while there is a file named after its worker, `shard` or `metadata`, in the folder
 * that STREAMBUS_TEST_STUCK names.
 * Runs on: every worker of a broker that is given it as diskModule.
 */
import { existsSync } from 'node:fs'
import { createDisk as createRealDisk, type Disk } from '#workers/shared/disk.js'

const folder = process.env['STREAMBUS_TEST_STUCK'] ?? ''
const word = new Int32Array(new SharedArrayBuffer(4))

function waitWhileStuck(worker: string): void {
  while (folder !== '' && existsSync(`${folder}/${worker}`)) Atomics.wait(word, 0, 0, 5)
}

export function createDisk(): Disk {
  const disk = createRealDisk()
  // The caller's file is named after its thread.
  const worker = /\/metadata[\d.]*\.c?js/.test(new Error().stack!) ? 'metadata' : 'shard'
  return new Proxy(disk, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name)
      if (typeof member !== 'function') return member
      const method = (member as (...args: unknown[]) => unknown).bind(target)
      if (name !== 'write' && name !== 'writev') return method
      return (...args: unknown[]) => {
        waitWhileStuck(worker)
        return method(...args)
      }
    },
  })
}

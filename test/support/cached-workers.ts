/**
 * Starts the workers of dist/ with cached code. V8's cache works for scripts only, so a bundle's imports become calls
 * of `require`; the rest of its text is unchanged. Tests that run bin/streambus.js load the bundles as they ship.
 * Runs on: the test process, and brokers that tests start. Touches: the class Worker, build/test/programs.
 */
import type { WorkerOptions } from 'node:worker_threads'
import { programFile, publish } from './cached-script.js'

const { existsSync, readFileSync, statSync } = process.getBuiltinModule('node:fs')
const { syncBuiltinESMExports } = process.getBuiltinModule('node:module')
const threads = process.getBuiltinModule('node:worker_threads')

const bundleFolder = programFile('../../../dist/workers/')
const cachedNames = ['shard', 'metadata', 'sync', 'read', 'peer', 'kafka', 'keys', 'filter', 'archive']
const importPattern = /^import (\{[^}]*\}|\* as \w+|\w+) from ("[^"]+");$/gm

/** Call this before the product is loaded. */
export function cacheWorkers(): void {
  threads.Worker = class extends threads.Worker {
    constructor(file: string | URL, options?: WorkerOptions) {
      const script = scriptOf(file)
      if (script === undefined) super(file, options)
      else super(new URL('./cached-worker-main.js', import.meta.url), { ...options, argv: [script, file] })
    }
  }
  syncBuiltinESMExports()
}

function scriptOf(file: string | URL): string | undefined {
  const name = cachedNames.find((one) => file === `${bundleFolder}${one}.js`)
  if (name === undefined) return undefined
  // With the time in its name, the script of an earlier build is never taken for this one's.
  const script = programFile(`${name}.${statSync(file).mtimeMs}.cjs`)
  return existsSync(script) || publish(script, asScript(readFileSync(file, 'utf8'))) ? script : undefined
}

function asScript(bundle: string): string {
  const imports = [...bundle.matchAll(importPattern)].map(([, names, from]) => {
    const binding = names!.replace('* as ', '').replaceAll(' as ', ': ').replaceAll('\n', '')
    return `const ${binding} = __load(${from});`
  })
  // Every line keeps its number, so that a stack trace also fits the bundle.
  const body = bundle
    .replace(importPattern, (text) => text.replace(/[^\n]/g, ''))
    .replaceAll('import.meta.url', '__url')
    .replace(/(?<![\w.])import\(/g, '__import(')
    .replace(/^\/\/# sourceMappingURL=.*/m, '')
  return `(async function (__load, __url, __import) { 'use strict'; ${imports.join('')}${body}\n})`
}

/**
 * Runs one command of the command line after the other, each with newly loaded modules and its own environment, folder
 * and input. A command has ended when its process would have: when nothing is left in the event loop.
 * Runs on: a child process of a test, which command-runner.ts starts. Touches: the process's streams and environment.
 */
import { Readable } from 'node:stream'
import { productLoader } from './cached-product.js'
import type { Command } from './command-runner.js'

const loadProduct = productLoader('commands')

process.on('message', ({ args, env, cwd, stdin, endMark }: Command) => {
  process.chdir(cwd)
  for (const name of Object.keys(process.env)) delete process.env[name]
  Object.assign(process.env, env)
  const input = Readable.from(stdin === '' ? [] : [Buffer.from(stdin)], { objectMode: false })
  Object.defineProperty(process, 'stdin', { value: input, configurable: true })
  process.channel!.unref()
  process.once('beforeExit', (exitCode) => {
    process.exitCode = undefined
    process.channel!.ref()
    for (const stream of [process.stdout, process.stderr]) {
      stream.removeAllListeners('error').write(`${endMark}${exitCode}\n`)
    }
  })
  // Node.js gives this exit code to a program whose top-level await never settles.
  process.exitCode = 13
  void loadProduct()
    .cli()
    .then(({ main }) => main(args))
})

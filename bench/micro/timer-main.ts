/**
 * Loads the cases in the folder that it is given, sends their names, and times each one that the gate asks for.
 * Runs on: a child process of the gate.
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type MicroCase, processorSeconds } from './micro-case.js'

type Cases = readonly MicroCase[]

const folder = process.argv[2]!
const cases = new Map<string, MicroCase>()
for (const file of readdirSync(folder).filter((name) => name.endsWith('-cases.js'))) {
  const lists = (await import(pathToFileURL(join(folder, file)).href)) as Record<string, Cases | (() => Promise<Cases>)>
  for (const list of Object.values(lists)) {
    for (const one of typeof list === 'function' ? await list() : list) cases.set(one.name, one)
  }
}
process.on('message', (name: string) => {
  void processorSeconds(cases.get(name)!).then((seconds) => process.send!(seconds))
})
process.on('disconnect', () => process.exit())
process.send!([...cases.keys()])

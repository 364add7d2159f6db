/**
 * Loads the cases of one version.
 * Runs on: the process that times them. Touches: a folder of built cases.
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { MicroCase } from './micro-case.js'

type Cases = readonly MicroCase[]

export async function loadCases(folder: string): Promise<MicroCase[]> {
  const cases: MicroCase[] = []
  for (const file of readdirSync(folder).filter((name) => name.endsWith('-cases.js'))) {
    const lists: Record<string, Cases | (() => Promise<Cases>)> = await import(pathToFileURL(join(folder, file)).href)
    for (const list of Object.values(lists)) cases.push(...(typeof list === 'function' ? await list() : list))
  }
  return cases
}

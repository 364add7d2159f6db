/**
 * Fetches and builds client programs once.
 * Runs on: the test process. Touches: a cache folder, package registries through their own tools.
 */
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { cacheFolder } from '../support/download-cache.js'
import { type Command, run } from './program.js'

const pending = new Map<string, Promise<string>>()
/** These JVMs are short-lived, and share few cores. */
const jvmFlags = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData', '-Xmx512m']

/** Returns a folder with copies of the files, in which the command has run. */
export function installed(files: readonly string[], command: Command): Promise<string> {
  const folder = cacheFolder('program', command.join(' '), ...files.map((file) => readFileSync(file)))
  if (!pending.has(folder)) pending.set(folder, install(folder, files, command))
  return pending.get(folder)!
}

async function install(folder: string, files: readonly string[], command: Command): Promise<string> {
  if (existsSync(folder)) return folder
  mkdirSync(dirname(folder), { recursive: true })
  const cwd = mkdtempSync(`${folder}-`)
  try {
    for (const file of files) copyFileSync(file, join(cwd, basename(file)))
    await run(command, { cwd, env: { MAVEN_OPTS: [process.env['MAVEN_OPTS'], ...jvmFlags].join(' ') } })
    // Another process may have been faster.
    if (!existsSync(folder)) renameSync(cwd, folder)
    return folder
  } finally {
    rmSync(cwd, { recursive: true, force: true })
  }
}

/** The class path with the dependencies of a pom.xml. */
export async function jarsOf(pom: string, ...mavenArgs: string[]): Promise<string> {
  const copy = ['dependency:copy-dependencies', '-DoutputDirectory=libs', '-DincludeScope=runtime']
  return `${await installed([pom], ['mvn', '-q', '-B', ...copy, ...mavenArgs])}/libs/*`
}

/** Compiles a Java file. Returns the class path with it. */
export async function compiled(source: string, classPath: string): Promise<string> {
  const flags = [...jvmFlags.map((flag) => `-J${flag}`), '-proc:none', '-cp', classPath, '-d', '.']
  return `${await installed([source], ['javac', ...flags, basename(source)])}:${classPath}`
}

export function java(classPath: string, ...args: string[]): Command {
  return ['java', ...jvmFlags, '-cp', classPath, ...args]
}

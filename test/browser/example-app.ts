/**
 * Runs a copy of an example's server with the client of this build. Its packages are installed once and kept.
 * Runs on: the test process. Touches: a child process, the download cache, the given folder, npm.
 */
import { execFile, spawn } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { cacheFolder } from '../support/download-cache.js'
import { until } from '../support/cluster-fixture.js'

export interface ExampleApp {
  readonly url: string
  output(): string
  type(text: string): void
  stop(): void
}

export async function startExample(
  name: string,
  folder: string,
  variables: Record<string, string>,
): Promise<ExampleApp> {
  const cwd = `${folder}/${name}/app`
  cpSync(`examples/${name}`, cwd, { recursive: true, filter: (path) => !path.endsWith('node_modules') })
  cpSync('dist/client', `${cwd}/node_modules/streambus-client/dist`, { recursive: true })
  cpSync('packages/streambus-client/package.json', `${cwd}/node_modules/streambus-client/package.json`)
  symlinkSync(resolve('node_modules/ws'), `${cwd}/node_modules/ws`)
  const { 'streambus-client': _, ...others } = JSON.parse(readFileSync(`${cwd}/package.json`, 'utf8')).dependencies
  if (Object.keys(others).length > 0) symlinkSync(await installed(others), `${folder}/${name}/node_modules`)
  const child = spawn(process.execPath, ['server.mjs'], { cwd, env: { ...process.env, ...variables } })
  let output = ''
  for (const pipe of [child.stdout, child.stderr]) pipe.on('data', (text) => (output += text))
  await until(`${name} has started`, () => child.exitCode !== null || /Open \S+\n/.test(output))
  if (child.exitCode !== null) throw new Error(output)
  return {
    url: /Open (\S+)/.exec(output)![1]!,
    output: () => output,
    type: (text) => child.stdin.write(text),
    stop: () => child.kill(),
  }
}

async function installed(dependencies: object): Promise<string> {
  const manifest = JSON.stringify({ dependencies })
  const cwd = cacheFolder('example', manifest)
  if (!existsSync(`${cwd}/package-lock.json`)) {
    mkdirSync(cwd, { recursive: true })
    writeFileSync(`${cwd}/package.json`, manifest)
    await promisify(execFile)('npm', ['install', '--prefix', cwd, '--no-audit', '--ignore-scripts', '--prefer-offline'])
  }
  return `${cwd}/node_modules`
}

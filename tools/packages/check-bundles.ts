/**
 * Bundles a program with esbuild, webpack and Vite, and runs each bundle where no package is installed.
 * Runs on: `npm run check:packages`. Touches: a sample project, a folder beside it, Chromium.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { chromiumPath, launchChromium } from '../../bench/support/chromium.js'

export const bundlers = ['esbuild@0.28.2', 'vite@8.4.6', 'webpack@5.114.6', 'webpack-cli@8.1.0']

/** A project with the bundlers, one of our packages, and the samples as JavaScript. */
export interface BundleProject {
  readonly folder: string
  /** The bundles go into folders whose names begin with this. No node_modules is above them. */
  readonly outPrefix: string
  readonly server: string
}

/** Each command's words say only where the program runs, and in which format. The output folder follows. */
const forNode: Readonly<Record<string, readonly [command: string, output: string]>> = {
  'esbuild-cjs': ['esbuild node.js --bundle --platform=node --outdir=', 'node.js'],
  'esbuild-esm': [
    'esbuild node.js --bundle --platform=node --format=esm --out-extension:.js=.mjs --outdir=',
    'node.mjs',
  ],
  'webpack-cjs': ['webpack ./node.js --target=node --output-path=', 'main.js'],
  'webpack-esm': ['webpack ./node.js --config=webpack-esm.mjs --output-path=', 'main.mjs'],
  'vite-cjs': ['vite build --ssr=node.js --config=vite-cjs.mjs --outDir=', 'node.cjs'],
  'vite-esm': ['vite build --ssr=node.js --config=vite-esm.mjs --outDir=', 'node.mjs'],
}
const forPages: Readonly<Record<string, readonly [command: string, script?: string]>> = {
  'esbuild-page': ['esbuild page.js --bundle --outdir=', 'page.js'],
  'webpack-page': ['webpack ./page.js --output-path=', 'main.js'],
  'vite-page': ['vite build --outDir='],
}

/** For a server, Vite leaves all packages out unless it has `noExternal`. */
const viteConfig = (format: string, extension: string): object => {
  const output = { format, entryFileNames: `[name].${extension}`, chunkFileNames: `[name]-[hash].${extension}` }
  return { ssr: { noExternal: true }, build: { rolldownOptions: { output } } }
}
const configs = {
  'webpack-esm.mjs': { target: 'node26', experiments: { outputModule: true }, output: { module: true } },
  'vite-cjs.mjs': viteConfig('cjs', 'cjs'),
  'vite-esm.mjs': viteConfig('es', 'mjs'),
}

/** Reports all bundles that fail. */
export async function checkBundles(project: BundleProject): Promise<void> {
  const write = (name: string, text: string): void => writeFileSync(join(project.folder, name), text)
  for (const [name, config] of Object.entries(configs)) write(name, `export default ${JSON.stringify(config)}\n`)
  write('page.js', "import { run } from './bundled.js'\nglobalThis.run = run\n")
  write('index.html', '<script type="module" src="/page.js"></script>\n')
  const problems: string[] = []
  const note = (name: string) => (error: Error) => void problems.push(`${name}: ${error.message}`)
  for (const name of Object.keys(forNode)) await runInNode(project, name).catch(note(name))
  if (chromiumPath === undefined) console.log('left out: the bundles for pages, because Chromium is missing')
  else {
    const browser = await launchChromium()
    for (const name of Object.keys(forPages)) await runInPage(project, name, browser).catch(note(name))
    await browser.close()
  }
  if (problems.length > 0) throw new Error(problems.join('\n'))
}

/** Returns the folder of the bundle. */
function bundle({ folder, outPrefix }: BundleProject, name: string, command: string): string {
  const [program, ...words] = command.split(' ')
  const out = `${outPrefix}-${name}`
  output(join(folder, 'node_modules/.bin', program!), [...words.slice(0, -1), words.at(-1) + out], folder)
  return out
}

function output(program: string, words: readonly string[], cwd: string): string {
  try {
    return execFileSync(program, words, { cwd, encoding: 'utf8', stdio: 'pipe', timeout: 120_000 })
  } catch (cause) {
    const { message, stdout } = cause as Error & { readonly stdout: string }
    // Node.js prints the line that failed, which may be the whole bundle.
    throw new Error(`${message}\n${stdout}`.replace(/^(.{300}).+/gm, '$1...'), { cause })
  }
}

async function runInNode(project: BundleProject, name: string): Promise<void> {
  const [command, file] = forNode[name]!
  const out = bundle(project, name, command)
  assert.equal(output(process.execPath, [file, project.server, name], out), '2 job true 2\n')
}

async function runInPage(project: BundleProject, name: string, browser: Browser): Promise<void> {
  const [command, script] = forPages[name]!
  const out = bundle(project, name, command)
  if (script !== undefined) writeFileSync(join(out, 'index.html'), `<script src="/${script}"></script>\n`)
  const server = createServer((request, response) => {
    const file = join(out, request.url!)
    response.setHeader('content-type', file.endsWith('.js') ? 'text/javascript' : 'text/html; charset=utf-8')
    response.end(existsSync(file) ? readFileSync(file) : '')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  try {
    const page = await browser.newPage()
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/index.html`)
    assert.equal(await page.evaluate(`run('${project.server}', '${name}')`), '2 job true')
    await page.close()
  } finally {
    server.close()
  }
}

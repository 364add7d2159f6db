/**
 * `npm run pack`: builds, and makes the tarballs of both packages in release/. The same sources give the same bytes.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { buildDist } from '../build.mjs'
import { prepare, root } from '../prepare.mjs'
import { assemblePackages } from './assemble.mjs'
import { packages } from './package-list.mjs'

export const releaseFolder = join(root, 'release')

/**
 * @typedef {{ name: string, file: string, sizeBytes: number, unpackedBytes: number, files: string[], sha256: string }}
 *   Tarball `file` is an absolute path
 * @typedef {{ filename: string, unpackedSize: number, files: { path: string }[] }} PackReport
 */

/**
 * Builds first, whatever the times of the files say: these tarballs may be published.
 * @param {string} [folder] where the tarballs are put
 * @returns {Promise<Tarball[]>}
 */
export async function buildAndPack(folder = releaseFolder) {
  await buildDist()
  return pack(folder)
}

/** As `buildAndPack`, for checks: it leaves an up-to-date dist/ alone, because other checks may be running from it. */
export async function pack(folder) {
  prepare(['dist'])
  await assemblePackages()
  mkdirSync(folder, { recursive: true })
  return packages.map((one) => packOne(one, folder))
}

/** @returns {Tarball} */
export function packOne({ name, folder }, destination) {
  const report = packWithoutScripts(join(root, folder), destination)
  const file = join(destination, report.filename)
  return {
    name,
    file,
    sizeBytes: statSync(file).size,
    unpackedBytes: report.unpackedSize,
    files: report.files.map(({ path }) => path),
    sha256: sha256Of(file),
  }
}

/**
 * The scripts serve only a clone, and npm would warn users of `prepare`.
 * @type {(folder: string, destination: string) => PackReport}
 */
function packWithoutScripts(folder, destination) {
  const copy = mkdtempSync(join(tmpdir(), 'streambus-pack-'))
  try {
    for (const { path } of npmPack(folder, '--dry-run').files) cpSync(join(folder, path), join(copy, path))
    const { scripts: _, '//': _note, ...manifest } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
    writeFileSync(join(copy, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
    return npmPack(copy, '--pack-destination', destination)
  } finally {
    rmSync(copy, { recursive: true, force: true })
  }
}

/** @type {(folder: string, ...options: string[]) => PackReport} */
function npmPack(folder, ...options) {
  const args = ['pack', folder, '--json', '--ignore-scripts', ...options]
  const { status, stdout, stderr } = spawnSync('npm', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 })
  if (status !== 0) throw new Error(`npm pack of ${folder} failed:\n${stderr}`)
  // npm 12 prints an object by name, and earlier versions print a list.
  return Object.values(JSON.parse(stdout))[0]
}

export function sha256Of(file) {
  return createHash('sha256').update(readFileSync(file)).digest('hex')
}

export function tarballLine({ file, sizeBytes, unpackedBytes, files, sha256 }) {
  const kB = (bytes) => `${Math.round(bytes / 1000)} kB`
  return `${file}: ${kB(sizeBytes)}, unpacked ${kB(unpackedBytes)} in ${files.length} files\n  sha256 ${sha256}`
}

async function main() {
  prepare([])
  for (const tarball of await buildAndPack()) console.log(tarballLine(tarball))
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) await main()

/**
 * Answers whether dist/ or build/ must be made again, and whether npm packages must be installed, from file times.
 * Plain JavaScript with Node's own modules only: it runs before anything is installed.
 */
import { mkdirSync, readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const distFolders = ['native-free-core', 'workers', 'src', 'console']
const sourceFolders = { dist: distFolders, build: [...distFolders, 'test', 'bench', 'examples', 'tools'] }
const buildTools = ['package.json', 'tools/build.mjs']
const sourcePattern = /\.(tsx?|css|html|wasm\.br)$/

/**
 * Marks a finished build with the time at which it began: a source file saved while the build ran counts as newer, and
 * a build that was cut short leaves no mark and is made again.
 */
export function writeBuildStamp(root, target, startedAt) {
  const stamp = join(root, target, '.build-stamp')
  mkdirSync(join(root, target), { recursive: true })
  writeFileSync(stamp, `built with Node.js ${process.version}\n`)
  utimesSync(stamp, startedAt, startedAt)
}

/** @returns {boolean} true when `target` ('dist' or 'build') was never built or a source file or folder is newer */
export function isBuildStale(root, target) {
  const stampMs = modifiedMs(join(root, target, '.build-stamp'))
  if (stampMs === 0) return true
  if (buildTools.some((path) => modifiedMs(join(root, path)) > stampMs)) return true
  return sourceFolders[target].some((folder) => hasNewer(join(root, folder), stampMs))
}

/** @returns {string[]} those of `sources`, relative to `root`, that the last whole build of build/ doesn't cover */
export function staleSources(root, sources) {
  const stampMs = modifiedMs(join(root, 'build/.build-stamp'))
  // Unlike the time of modification, this one also moves when a file is renamed. Some file systems round it down.
  const hasChanged = (path) => statSync(join(root, path)).ctimeMs > stampMs - 2000
  if ([...buildTools, 'tsconfig.json'].some(hasChanged)) return sources
  return sources.filter((path) => hasChanged(path) || modifiedMs(join(root, 'build', path.replace(/ts$/, 'js'))) === 0)
}

/**
 * @param {'all' | 'run'} scope `run`: without the packages for development
 * @returns {boolean} true when node_modules does not hold what package-lock.json says
 */
export function isInstallStale(root, scope = 'all') {
  const installedPath = join(root, 'node_modules', '.package-lock.json')
  const wantedPath = join(root, 'package-lock.json')
  const installedMs = modifiedMs(installedPath)
  if (installedMs === 0) return true
  if (scope === 'all' && !hasDevelopmentPackages(root)) return true
  if (modifiedMs(wantedPath) <= installedMs) return false
  if (!holdsSameVersions(readPackages(wantedPath), readPackages(installedPath), scope)) return true
  const now = new Date()
  utimesSync(installedPath, now, now)
  return false
}

/** Mocha stands for all of them: npm installs them together. */
export function hasDevelopmentPackages(root) {
  return modifiedMs(join(root, 'node_modules/mocha/package.json')) > 0
}

function holdsSameVersions(wanted, installed, scope) {
  return Object.entries(wanted).every(([path, entry]) => {
    // The root, and packages of this tree, which npm links.
    if (!path.startsWith('node_modules/') || entry.link === true) return true
    if (entry.version === installed[path]?.version) return true
    if (scope === 'run' && entry.dev === true) return true
    return entry.optional === true && installed[path] === undefined
  })
}

function readPackages(path) {
  return JSON.parse(readFileSync(path, 'utf8')).packages
}

function modifiedMs(path) {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0
}

/** A folder's own time changes when a file in it is added or removed, so it is compared as well. */
function hasNewer(folder, stampMs) {
  const folderMs = modifiedMs(folder)
  if (folderMs === 0 || folderMs > stampMs) return folderMs > stampMs
  return readdirSync(folder, { withFileTypes: true }).some((entry) => {
    if (entry.isDirectory()) return entry.name !== 'node_modules' && hasNewer(join(folder, entry.name), stampMs)
    return sourcePattern.test(entry.name) && modifiedMs(join(folder, entry.name)) > stampMs
  })
}
